// Provides the lab that a soak test runs in.
import type { Io } from '#runtime/cli/verb.ts';
import { upForJobs } from '../../helpers/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab.ts';

const HOME = 'head';

/** Starts a head with these nodes, which disposal shuts down. A lab that PLUMPOS_LAB names is reused and stays up. */
export async function openSoakLab(nodes: readonly string[], { env, signal }: Io): Promise<LabUnderTest> {
  const lab = new LabUnderTest(env['PLUMPOS_LAB']);
  if (lab.kept) {
    // Turn the balancer off, so that only the soak test moves jobs.
    await lab.on(HOME, 'plumpos', 'ctl', 'stay');
    return lab;
  }
  try {
    await upForJobs(lab, nodes, '--life', '1440');
    const all = [HOME, ...nodes].map((name) => `${name} alive`);
    await lab.settle(HOME, all);
    signal.throwIfAborted();
    return lab;
  } catch (error) {
    await lab[Symbol.asyncDispose]();
    throw error;
  }
}
