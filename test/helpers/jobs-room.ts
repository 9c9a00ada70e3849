import { messageOf } from '#runtime/base/errors.ts';
import type { JobView } from '#runtime/model/job.ts';
import type { Ended, LabUnderTest } from './lab.ts';
import { script } from './job-scripts.ts';
import { jobsOf } from './loops.ts';

/** A node holds its image in RAM; what is left is for guests. */
const NODE_MB = 448;

/** Options of `lab up`. An emulated PC pays by the packet, and no cable limits the size of those of a lab. */
export const JUMBO_FRAMES = ['--mtu', '64000'];

/**
 * A head, where jobs are at home, and nodes with room for them. Its jobs move when a test moves them, and not by themselves.
 * @param more options of `lab up`
 */
export async function upForJobs(lab: LabUnderTest, nodes: readonly string[], ...more: string[]): Promise<void> {
  const memory = nodes.flatMap((name) => ['--memory', `${name}=${NODE_MB}`]);
  await lab.up(`${nodes.length}`, '--head', '--cpus', 'head=2', ...JUMBO_FRAMES, ...more, ...memory);
  await lab.on('head', 'plumpos', 'ctl', 'stay');
  await equallyFast(lab, ['head', ...nodes]);
}

/** What emulated PCs measure of themselves on a busy machine differs by half. */
export async function equallyFast(lab: LabUnderTest, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => lab.on(name, 'plumpos', 'ctl', 'setspeed', '1000')));
}

/** Until this is disposed programs that start at the head lie at random addresses, as on real PCs (builder/lab/guest-arguments.ts). */
export async function randomAddresses(lab: LabUnderTest): Promise<AsyncDisposable> {
  const file = '/proc/sys/kernel/randomize_va_space';
  const before = await lab.on('head', 'cat', file);
  const set = async (value: string) => {
    await lab.on('head', 'sh', '-c', `echo ${value} >${file}`);
  };
  await set('2');
  return { [Symbol.asyncDispose]: () => set(before) };
}

/** Alice's only job at the head, once it runs. @throws on timeout */
export function onlyJob(lab: LabUnderTest, seconds: number): Promise<JobView | undefined> {
  const look = async () => {
    const [job] = await jobsOf(lab);
    return job?.state === 'running' ? job : undefined;
  };
  return lab.until(look, (job) => job !== undefined, seconds);
}

/** `plumpos migrate PID TO` of alice's at the head, without a Node.js that starts there. */
export async function migrate(lab: LabUnderTest, pid: number, to: string): Promise<Omit<Ended, 'stdout'>> {
  try {
    await lab.answer('head', '/v1/jobs/migrate', { user: 'alice', body: { pid, to } });
    return { status: 0, stderr: '' };
  } catch (error) {
    return { status: 1, stderr: messageOf(error) };
  }
}

/** Alice has other disks below her folder at the head, `disk` with ext4 and `tree` with btrfs and a subvolume in it; once. */
export async function disksForHome(lab: LabUnderTest): Promise<void> {
  if ((await lab.exec('head', ['test', '-e', '/home/alice/disk'])).status !== 0)
    await lab.on('head', 'sh', '-c', script('disks.sh'));
}
