// `plumpos sweeps show` lists the running and the failed jobs of a sweep.
import { withoutControls } from '../../../common/base/controls.ts';
import { durationText } from '../../../common/base/duration.ts';
import { EXIT } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { SweepDetails, SweepJob } from '../../../common/model/job/submission.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { agentClient } from '../../client/agent-client.ts';
import { adviceOf, sweepDetails } from '../../client/store/sweep-details.ts';
import { BUFFER_ADVICE } from '../../client/store/sweep-job-output.ts';
import { sweepRow } from '../../client/store/sweep-rows.ts';
import { jobStateText, sweepNotices } from '../../../common/display/sweep-text.ts';
import { numbersOf, storeWith } from './sweep-numbers.ts';

/** With these limits the output fits a screen of 24 lines. */
const MAX_JOBS_PER_STATE = 4;
const MAX_JOB_LINES = 16;
const MAX_LINE_LENGTH = 72;

export async function show(
  words: readonly string[],
  options: Record<'all' | 'json', boolean>,
  io: Io,
): Promise<number> {
  const [number = 0] = numbersOf(words);
  using store = storeWith([number]);
  const listed = sweepRow(store, number).ended === null ? await agentClient(io.signal).jobs.list() : [];
  const isWhole = options.all || options.json;
  const details = sweepDetails(store, number, listed, isWhole ? Infinity : MAX_JOBS_PER_STATE);
  io.out(options.json ? `${JSON.stringify(details)}\n` : detailsText(details, isWhole));
  if (!options.json) io.out(adviceOf(store, number));
  return EXIT.done;
}

/** @param isWhole nothing is cut to fit a screen */
function detailsText(details: SweepDetails, isWhole: boolean): string {
  const { number, command, jobs, running, failed, interrupted } = details;
  const cut = (line: string) =>
    isWhole || line.length <= MAX_LINE_LENGTH ? line : `${line.slice(0, MAX_LINE_LENGTH - 1)}…`;
  const linesPerJob = isWhole ? Infinity : Math.floor(MAX_JOB_LINES / jobs.length) - 1;
  const rows = jobs.map((job) => [...cellsOf(job), cut(withoutControls(job.command))]);
  const [titles = '', ...jobLines] = tableText([['JOB', 'STATE', 'HOST', 'TIME', 'COMMAND'], ...rows]).split('\n');
  const table = jobs.flatMap(({ lastLines }, at) => [
    jobLines[at] ?? '',
    ...lastLines.slice(Math.max(0, lastLines.length - linesPerJob)).map((line) => `    | ${cut(line)}`),
  ]);
  const more = running + failed + interrupted - jobs.length;
  const lines = [
    `sweep ${number}: ${cut(command)}`,
    summaryOf(details),
    ...sweepNotices(details),
    ...(jobs.length === 0 ? [] : ['', titles, ...table]),
    ...(more > 0 && !isWhole ? [`and ${more} more; --all lists them`] : []),
    ...(jobs.some(({ state, lastLines }) => state === 'running' && lastLines.length === 0) ? BUFFER_ADVICE : []),
  ];
  return lines.map((line) => `${withoutControls(line)}\n`).join('');
}

function summaryOf({
  state,
  paused,
  done,
  total,
  failed,
  running,
  lost = 0,
  stopped = 0,
  medianMs,
  throttle,
  expectedEnd,
}: SweepDetails): string {
  const leftSeconds = expectedEnd === undefined ? undefined : Math.max(0, Date.parse(expectedEnd) - Date.now()) / 1000;
  const facts = [
    `${done} of ${total} done`,
    failed > 0 && `${failed} failed`,
    running > lost + stopped && `${running - lost - stopped} running`,
    stopped > 0 && `${stopped} stopped`,
    lost > 0 && `${lost} lost`,
    throttle !== undefined && `-j ${throttle}`,
    medianMs !== undefined && `median ${durationText(medianMs / 1000)}`,
    (leftSeconds ?? 0) > 0 && `ends in ${durationText(leftSeconds ?? 0)}`,
  ];
  return `${paused === true ? 'paused' : state}: ${facts.filter(Boolean).join(', ')}`;
}

function cellsOf(facts: SweepJob): string[] {
  const { job, host = '-', elapsedMs } = facts;
  const time = elapsedMs === undefined ? '-' : durationText(elapsedMs / 1000);
  return [`${job}`, jobStateText(facts), host || '-', time];
}
