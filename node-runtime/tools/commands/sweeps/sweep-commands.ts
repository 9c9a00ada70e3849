// The actions of `plumpos sweeps`.
import { rmSync } from 'node:fs';
import { forgetAllAppends } from '../batch/appended-files.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { durationText } from '../../../common/base/duration.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { Store } from '../../client/store/store.ts';
import { listSweeps, type SweepRow, sweepDirectory, sweepRow, sweepView } from '../../client/store/sweep-rows.ts';
import type { SweepView } from '../../../common/model/job/submission.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { printJobOutput, printOutput } from './follow-output.ts';
import type { SweepLaunch } from './submit-sweep.ts';
import { reopenSweep, type RetryOptions } from './retry-sweep.ts';
import { sweepNotices } from '../../../common/display/sweep-text.ts';
import { noticePrinter } from './sweep-notices.ts';
import { numbersOf, storeWith } from './sweep-numbers.ts';

const POLL_INTERVAL_MS = 250;
/** A cancelled job gets 3 s to end. A sweep takes longer only if the agent is stopped or a host is silent. */
const CANCEL_TIMEOUT_MS = 15_000;
const MAX_COMMAND_LENGTH = 60;

export function list(json: boolean, io: Io): number {
  const sweeps = listSweeps();
  if (json) io.out(`${JSON.stringify(sweeps)}\n`);
  else if (sweeps.length === 0) io.err("you have no sweeps; 'plumpos batch --detach' starts one");
  else {
    io.out(tableText([['SWEEP', 'STATE', 'DONE', 'FAILED', 'END', 'COMMAND'], ...sweeps.map(cellsOf)]));
    for (const sweep of sweeps)
      for (const text of sweepNotices(sweep)) io.err(`sweep ${sweep.number}: ${withoutControls(text)}`);
  }
  return EXIT.done;
}

export async function output(
  words: readonly string[],
  seq: number | undefined,
  follows: boolean,
  io: Io,
): Promise<number> {
  const [number = 0] = numbersOf(words);
  using store = storeWith([number]);
  await (seq === undefined
    ? printOutput(store, number, follows, io)
    : printJobOutput(store, [number, seq], follows, io));
  return EXIT.done;
}

export async function wait(words: readonly string[], json: boolean, io: Io): Promise<number> {
  const [number = 0] = numbersOf(words);
  using store = storeWith([number]);
  const printNotices = noticePrinter(store, io);
  const hasEnded = () => {
    const now = sweepRow(store, number);
    printNotices(now);
    return now.ended !== null;
  };
  await untilAll([number], hasEnded, io, Infinity);
  await untilEndCommandsHaveRun(store, [number], io);
  const row = sweepRow(store, number);
  if (row.text !== null) io.err(`plumpos: ${withoutControls(row.text)}`);
  if (row.failed > 0)
    io.err(`plumpos: ${row.failed} of ${row.total} jobs failed; 'plumpos sweeps show ${number}' lists them`);
  if (json) io.out(`${JSON.stringify(sweepView(row))}\n`);
  return row.status ?? EXIT.failed;
}

export async function retry(
  words: readonly string[],
  options: Omit<RetryOptions, 'job'> & { readonly job: readonly string[] },
  io: Io,
): Promise<number> {
  const [number = 0] = numbersOf(words);
  const jobs = options.job.flatMap((list) => list.split(','));
  const wishes = { ...options, job: jobs.length === 0 ? undefined : numbersOf(jobs, 'job') };
  using store = storeWith([number]);
  // Its process outlives its end by a moment, or by the command of --on-end.
  const isSettled = () => sweepRow(store, number).ended === null || store.launchOf(number) === undefined;
  await untilAll([number], isSettled, io, CANCEL_TIMEOUT_MS);
  const members = options.mem === undefined ? [] : await agentClient(io.signal).nodes();
  if (!(await store.submit(() => reopenSweep(store, number, wishes, members))))
    io.err(`all jobs of sweep ${number} have succeeded`);
  return EXIT.done;
}

export async function cancel(words: readonly string[], io: Io): Promise<number> {
  const numbers = numbersOf(words);
  using store = storeWith(numbers);
  await store.submit(() => {
    for (const number of numbers) store.run('UPDATE sweeps SET isCancelled = 1 WHERE number = ?', number);
  });
  if (await untilEnded(store, numbers, io, CANCEL_TIMEOUT_MS)) return EXIT.done;
  throw new PlumpError('PLUMP_TIMEOUT', 'no further job will start, but the sweep has not ended yet', {
    hint: "'plumpos ps' lists the jobs that remain",
  });
}

export async function remove(words: readonly string[], io: Io): Promise<number> {
  const numbers = numbersOf(words);
  using store = storeWith(numbers);
  const open = numbers.map((number) => sweepRow(store, number)).find(({ ended }: SweepRow) => ended === null);
  if (open !== undefined)
    throw new PlumpError('PLUMP_REFUSED', `sweep ${open.number} has not ended`, {
      hint: `plumpos sweeps cancel ${open.number}`,
    });
  if (!(await untilEndCommandsHaveRun(store, numbers, io, CANCEL_TIMEOUT_MS)))
    throw new PlumpError('PLUMP_TIMEOUT', 'the command of --on-end has not ended yet');
  for (const number of numbers) {
    // The files go first, because a full disk has no room for the change of the database.
    rmSync(sweepDirectory(store, number), { recursive: true, force: true });
    forgetAllAppends(number);
    store.transaction(() => {
      for (const table of ['sweeps', 'launches', 'endedLaunches', 'outputs', 'sweepJobs'])
        store.run(`DELETE FROM ${table} WHERE number = ?`, number);
    });
  }
  return EXIT.done;
}

function untilEnded(store: Store, numbers: readonly number[], io: Io, timeoutMs: number): Promise<boolean> {
  return untilAll(numbers, (number) => sweepRow(store, number).ended !== null, io, timeoutMs);
}

/** The command of --on-end does not wait for itself. */
function untilEndCommandsHaveRun(store: Store, numbers: readonly number[], io: Io, timeoutMs = Infinity) {
  const hasRun = (number: number) =>
    io.env['SWEEP_NUMBER'] === `${number}` ||
    store.launchOf<SweepLaunch>(number)?.request.options['on-end'] === undefined;
  return untilAll(numbers, hasRun, io, timeoutMs);
}

/** Returns false after the timeout. */
async function untilAll(
  numbers: readonly number[],
  isDone: (number: number) => boolean,
  io: Io,
  timeoutMs: number,
): Promise<boolean> {
  const polling = { clock: systemClock(), intervalMs: POLL_INTERVAL_MS, timeoutMs, signal: io.signal };
  return (await pollUntil(() => numbers.every(isDone), polling)) === true;
}

function cellsOf({ number, state, paused, done, total, failed, expectedEnd, ended, command }: SweepView): string[] {
  const seconds = (time: string) => (Date.parse(time) - Date.now()) / 1000;
  const expected = expectedEnd === undefined ? '?' : `in ${durationText(Math.max(0, seconds(expectedEnd)))}`;
  const end = ended === undefined ? expected : `${durationText(Math.max(0, -seconds(ended)))} ago`;
  return [
    `${number}`,
    paused === true ? 'paused' : state,
    `${done}/${total}`,
    `${failed}`,
    end,
    withoutControls(command).slice(0, MAX_COMMAND_LENGTH),
  ];
}
