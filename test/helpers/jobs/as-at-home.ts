// Runs the cases of test/fixtures/jobs/as-at-home.sh in a lab.

import type { ExecutionContext } from 'ava';
import { jobFile } from './job-scripts.ts';
import type { LabUnderTest } from '../lab/lab.ts';

/** Runs a case as alice on the head, and expects it to print exactly these lines. */
export async function expectAsAtHome(
  t: ExecutionContext,
  lab: LabUnderTest,
  name: string,
  lines: readonly string[],
): Promise<void> {
  await lab.ok('copy', jobFile('as-at-home.sh'), 'head:/tmp/as-at-home.sh');
  const { stdout, stderr } = await lab.as('head', 'alice', `bash /tmp/as-at-home.sh ${name}`);
  t.deepEqual(stdout.split('\n').slice(0, -1), lines, stderr);
}
