// Moves, saves and captures a running application. It must use CPU time before and after each step.
// The steps use the API, because a program would do much of its work while a command starts Node.js.
import type { ExecutionContext } from 'ava';
import type { CheckpointReport } from '#runtime/common/model/job/checkpoint.ts';
import type { WhyView } from '#runtime/common/model/job/job.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { jobsOf } from '../policy/loops.ts';
import type { Application, ExpectedRefusal } from './application.ts';
import { type ApplicationRun, EndedEarly } from './application-run.ts';

export const PLAIN_COMMAND = './app 1 >out.1 2>err.1';
const STATUS_SAVED = 75;

export interface Trial {
  readonly t: ExecutionContext;
  readonly lab: LabUnderTest;
  readonly application: Application;
  readonly run: ApplicationRun;
}

export async function moveAndSave(trial: Trial): Promise<void> {
  const { application, run } = trial;
  const pid = await run.start(`plumpos run --on n1 ${PLAIN_COMMAND}`);
  await run.computesOn('n1');
  if (application.cannotMove !== undefined) {
    const commands = [`migrate ${pid} n2`, `checkpoint ${pid} --stop`];
    return await expectRefusals(trial, { pid, member: 'n1', commands }, application.cannotMove);
  }
  await move(trial, pid, 'n1', 'head');
  await move(trial, pid, 'head', 'n2');
  await saveAndResume(trial, pid, 'n2', 'n1');
}

export async function capture(trial: Trial): Promise<void> {
  const { application, run } = trial;
  const pid = await run.start(PLAIN_COMMAND);
  await run.computesOn('head');
  if (application.cannotCapture === undefined) return await move(trial, pid, 'head', 'n1');
  await expectRefusals(trial, { pid, member: 'head', commands: [`migrate ${pid} n1`] }, application.cannotCapture);
}

async function move(trial: Trial, pid: number, from: string, to: string): Promise<void> {
  await request(trial, from, 'migrate', { pid, to });
  await trial.run.computesOn(to);
}

async function saveAndResume(trial: Trial, pid: number, from: string, to: string): Promise<void> {
  const { lab, run } = trial;
  const { id } = (await request(trial, from, 'checkpoint', { pid, stop: true })) as CheckpointReport;
  await run.endsWith(STATUS_SAVED);
  await run.start(`plumpos resume --on ${to} ${id}`);
  const hasResumed = async () =>
    (await jobsOf(lab)).some(({ state, host }) => state === 'running' && host === to) ||
    (await run.shell.try('[ -s status ]')).status === 0;
  await lab.until(hasResumed, Boolean);
  await run.computesOn(to);
}

/** A program that ends can make any stage of a request fail, so its processes on `host` decide, and not the message. */
async function request({ lab, run }: Trial, host: string, action: string, body: object): Promise<unknown> {
  const answer = await lab.ask('head', `/v1/jobs/${action}`, { user: 'alice', body });
  if (answer.status === 200) return answer.body;
  const message = `${action} ${JSON.stringify(body)} failed: ${JSON.stringify(answer.body)}`;
  await run.computesOn(host).catch((error: unknown) => {
    if (error instanceof EndedEarly) throw new EndedEarly(message);
  });
  throw new Error(message);
}

/** Expects each command to fail with the reasons that `plumpos ps --why` has given before. */
async function expectRefusals(
  { t, run }: Trial,
  { pid, member, commands }: { pid: number; member: string; commands: readonly string[] },
  { kinds }: ExpectedRefusal,
): Promise<void> {
  const rows = JSON.parse(await run.shell('plumpos ps --all --why --json')) as (WhyView & { pid: number })[];
  const refusals = [];
  for (const command of commands) refusals.push(await run.shell.try(`plumpos ${command}`));
  await run.computesOn(member);
  const obstacles = rows.find((row) => row.pid === pid)?.obstacles ?? [];
  // A refusal names each kind by its first case.
  const firsts = obstacles.filter((one) => one === obstacles.find(({ kind }) => kind === one.kind));
  t.deepEqual(firsts.map(({ kind }) => kind).toSorted(), kinds.toSorted(), JSON.stringify(firsts));
  for (const { status, stderr } of refusals) {
    t.not(status, 0);
    for (const { text } of firsts) t.true(stderr.includes(text), `'${text}' is missing from: ${stderr}`);
  }
}
