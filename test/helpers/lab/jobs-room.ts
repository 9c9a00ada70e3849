// Starts labs for tests that run and migrate jobs, and provides shortcuts for those tests.

import { messageOf } from '#runtime/common/base/errors.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import type { Ended, LabUnderTest } from './lab.ts';
import { script } from '../jobs/job-scripts.ts';
import { jobsOf } from '../policy/loops.ts';

/** A node keeps its image in RAM. The rest is available to guests. */
const NODE_MB = 448;

/** Options for `lab up`. Emulation costs time per packet, and a virtual network does not limit the packet size. */
export const JUMBO_FRAMES = ['--mtu', '64000'];

/**
 * Starts a head as the jobs' home and nodes with enough RAM to host them. Automatic migration is disabled.
 * @param more additional options for `lab up`.
 */
export async function upForJobs(lab: LabUnderTest, nodes: readonly string[], ...more: string[]): Promise<void> {
  const memory = more.includes('--native') ? [] : nodes.flatMap((name) => ['--memory', `${name}=${NODE_MB}`]);
  await lab.up(`${nodes.length}`, '--head', '--cpus', 'head=2', ...JUMBO_FRAMES, ...more, ...memory);
  await lab.on('head', 'plumpos', 'ctl', 'stay');
  await equallyFast(lab, ['head', ...nodes]);
}

/** Sets the same speed on all members. On a busy machine, the speeds that emulated PCs measure differ by half. */
export async function equallyFast(lab: LabUnderTest, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => lab.on(name, 'plumpos', 'ctl', 'setspeed', '1000')));
}

/** Enables address randomisation on the head until disposal. See builder/lab/guest-arguments.ts. */
export async function randomAddresses(lab: LabUnderTest): Promise<AsyncDisposable> {
  const file = '/proc/sys/kernel/randomize_va_space';
  const before = await lab.on('head', 'cat', file);
  if (before === '2') return new AsyncDisposableStack();
  // A native lab has the setting of this machine, and cannot change it.
  if (lab.isNative) throw new Error(`this test needs 2 in ${file}, and this machine has ${before}`);
  const set = async (value: string) => {
    await lab.on('head', 'sh', '-c', `echo ${value} >${file}`);
  };
  await set('2');
  return { [Symbol.asyncDispose]: () => set(before) };
}

/** Alice's only job at the head, once it runs. @throws on timeout */
export function onlyJob(lab: LabUnderTest, seconds: number): Promise<JobView | undefined> {
  const findJob = async () => {
    const [job] = await jobsOf(lab);
    return job?.state === 'running' ? job : undefined;
  };
  return lab.until(findJob, (job) => job !== undefined, seconds);
}

/** Does what alice's `plumpos migrate PID TO` does on the head, without starting Node.js there. */
export async function migrate(lab: LabUnderTest, pid: number, to: string): Promise<Omit<Ended, 'stdout'>> {
  try {
    await lab.answer('head', '/v1/jobs/migrate', { user: 'alice', body: { pid, to } });
    return { status: 0, stderr: '' };
  } catch (error) {
    return { status: 1, stderr: messageOf(error) };
  }
}

/** Mounts ext4 at ~alice/disk and btrfs with a subvolume at ~alice/tree on the head, unless that has been done. */
export async function disksForHome(lab: LabUnderTest): Promise<void> {
  if ((await lab.exec('head', ['test', '-e', '/home/alice/disk'])).status !== 0)
    await lab.on('head', 'sh', '-c', script('disks.sh'));
}
