// Provides the lab that a soak test runs in.
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Io } from '#runtime/common/cli/verb.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const HOME = 'head';

/** Starts a head with these nodes, which disposal shuts down. A lab that PLUMPOS_LAB names is reused and stays up. */
export async function openSoakLab(
  nodes: readonly string[],
  { env, signal }: Io,
  isNative = false,
): Promise<LabUnderTest> {
  const lab = new LabUnderTest(env['PLUMPOS_LAB']);
  try {
    if (lab.kept) return await adopt(lab, isNative);
    await upForJobs(lab, nodes, '--life', '1440', ...(isNative ? ['--native', '--cpus', '2'] : []));
    const all = [HOME, ...nodes].map((name) => `${name} alive`);
    await lab.settle(HOME, all);
    signal.throwIfAborted();
    return lab;
  } catch (error) {
    await lab[Symbol.asyncDispose]();
    throw error;
  }
}

async function adopt(lab: LabUnderTest, isNative: boolean): Promise<LabUnderTest> {
  // Turn the balancer off, so that only the soak test moves jobs.
  await lab.on(HOME, 'plumpos', 'ctl', 'stay');
  lab.isNative = (await lab.exec(HOME, ['grep', '-q', 'container=plumpos-lab', '/proc/1/environ'])).status === 0;
  if (lab.isNative !== isNative)
    throw new PlumpError('PLUMP_USAGE', `the lab in ${lab.folder} is ${lab.isNative ? '' : 'not '}native`, {
      hint: 'soak migrate and soak faults need --native for a native lab, and only then',
    });
  return lab;
}
