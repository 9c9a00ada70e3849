// Drives the job of test/fixtures/jobs/checkpoint.sh as alice, and checks that its checkpoints resume.
import type { ExecutionContext } from 'ava';
import type { CheckpointReport, CheckpointView } from '#runtime/common/model/job/checkpoint.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { jobsOf } from './loops.ts';
import { aliceRuns, giveAlice } from '../jobs/migration-checks.ts';

/** What the step `finish` prints if the output has each line once. */
export const RIGHT_OUTPUT = 'status 0\nthe output is right';
/** What the step `finish` of frames.sh prints if each frame is whole and no other file is left. */
export const RIGHT_FRAMES = 'status 0\nout/f0:abc\nout/f1:abc';

export function checkpointSteps(lab: LabUnderTest) {
  const json = async (command: string): Promise<unknown> => JSON.parse(await aliceRuns(lab, command));
  return {
    install: () => giveAlice(lab, 'steps.c', 'checkpoint.sh'),
    step: (words: string) => aliceRuns(lab, `timeout 400 bash checkpoint.sh ${words}`),
    frames: (words: string) => aliceRuns(lab, `timeout 200 bash frames.sh ${words}`),
    /** Takes a checkpoint of the job whose PID is in the file `pid`. */
    save: (options = '') => json(`plumpos checkpoint $(cat pid) --json ${options}`) as Promise<CheckpointReport>,
    stored: () => json('plumpos checkpoint --list --json') as Promise<CheckpointView[]>,
  };
}

/** Stops a job on one node with a checkpoint, resumes it on the other, and expects each line of its output once. */
export async function expectRightAfterResume(t: ExecutionContext, lab: LabUnderTest, from: string, to: string) {
  const { install, step, save } = checkpointSteps(lab);
  await install();
  await step(`start --on ${from}`);
  const { id } = await save('--stop');
  t.is(await step('ended'), 'status 75');
  await step(`resume ${id} --on ${to}`);
  t.is((await jobsOf(lab))[0]?.host, to);
  t.is(await step('finish'), RIGHT_OUTPUT);
}
