// Checks of migrations that several labs repeat.
import type { ExecutionContext } from 'ava';
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import { jobFile } from './job-scripts.ts';
import type { LabUnderTest } from '../lab/lab.ts';

/** Copies files of test/fixtures/jobs to alice's directory on the head. */
export async function giveAlice(lab: LabUnderTest, ...names: string[]): Promise<void> {
  for (const name of names) await lab.ok('copy', jobFile(name), `head:/home/alice/${name}`);
}

/** Runs a command as alice on the head, and returns its trimmed output. @throws if it fails */
export async function aliceRuns(lab: LabUnderTest, command: string): Promise<string> {
  const { status, stdout, stderr } = await lab.as('head', 'alice', command);
  if (status !== 0) throw new Error(`'${command}' exited with ${status}: ${stdout}${stderr}`);
  return stdout.trim();
}

/** Migrates churn.c or threads.c to each target, and expects pre-copy every time and whole memory at the end. */
export async function expectWholeAfterPrecopy(
  t: ExecutionContext,
  lab: LabUnderTest,
  job: { program: string; megabytes: number; targets: readonly string[] },
): Promise<void> {
  const { program, megabytes, targets } = job;
  await giveAlice(lab, `${program}.c`, 'precopy.sh');
  const lines = (await aliceRuns(lab, `sh precopy.sh ${program} ${megabytes} ${targets.join(' ')}`)).split('\n');
  t.deepEqual(lines.slice(targets.length), ['ready', 'whole']);
  for (const { steps } of lines.slice(0, targets.length).map((line) => JSON.parse(line) as MoveReport))
    t.regex(steps.map(({ name }) => name).join(' '), / link precopy .*hold /);
}
