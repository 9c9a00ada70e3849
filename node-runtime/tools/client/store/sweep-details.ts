// Describes the running and the failed jobs of a sweep. The agent knows the former, and the store has the latter.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { readableOutput, STYLE_CODES } from '../../../common/display/readable-output.ts';
import type { JobView } from '../../../common/model/job/job.ts';
import type { SweepDetails, SweepJob } from '../../../common/model/job/submission.ts';
import type { Store } from './store.ts';
import { JobOutputReader, tailsOf } from './sweep-job-output.ts';
import { ADVICE_FILE, sweepDirectory, sweepRow, sweepView } from './sweep-rows.ts';

/** A row of the table `sweepJobs`. A job that an earlier run has logged has no times. */
interface JobRow {
  readonly seq: number;
  readonly state: 'done' | 'failed' | 'interrupted';
  readonly command: string;
  readonly host: string | null;
  readonly started: number | null;
  readonly ended: number | null;
  readonly status: number | null;
  readonly signal: number | null;
  readonly text: string | null;
}

export type BareJob = Omit<SweepJob, 'lastLines'>;

/** A job is slow beyond this multiple of the time that nine in ten successful jobs have kept, and beyond this minimum. */
const SLOW = { factor: 3, minMs: 10_000, minSuccesses: 3 } as const;
const LAST_LINES = 3;
const LAST_BYTES = 2048;

/**
 * @param listed the agent's list of jobs
 * @param maxJobs the most jobs of each state
 */
export function sweepDetails(
  store: Store,
  number: number,
  listed: readonly JobView[],
  maxJobs = Infinity,
): SweepDetails {
  const row = sweepRow(store, number);
  const trouble = row.ended === null ? store.trouble : undefined;
  const { medianMs, slowMs } = usualTimes(store, number);
  const running = runningJobs(store, number, listed).map((job) => ({ ...job, slow: (job.elapsedMs ?? 0) > slowMs }));
  const ended = (state: JobRow['state']) => {
    const sql = 'SELECT * FROM sweepJobs WHERE number = ? AND state = ? ORDER BY seq LIMIT ?';
    return store.all<JobRow>(sql, number, state, Math.min(maxJobs, row.total)).map(endedJob);
  };
  const jobs = [...running.slice(0, maxJobs), ...ended('failed'), ...ended('interrupted')];
  const lost = running.filter(({ state }) => state === 'lost').length;
  const stopped = running.filter((job) => job.stopped).length;
  return {
    ...sweepView(trouble === undefined ? row : { ...row, state: 'waiting', text: trouble }),
    // A commit of the jobs can come just before the sweep's next report of its counts.
    done: Math.max(row.done, countOf(store, number, "state != 'interrupted'")),
    failed: Math.max(row.failed, countOf(store, number, "state = 'failed'")),
    running: running.length,
    ...(lost > 0 && { lost }),
    ...(stopped > 0 && { stopped }),
    interrupted: countOf(store, number, "state = 'interrupted'"),
    ...(medianMs !== undefined && { medianMs }),
    jobs: jobs.map((job) => ({ ...job, lastLines: lastLines(store, number, job.job) })),
  };
}

/** Returns the lines that say where the sweep loses time, if there are any. */
export function adviceOf(store: Store, number: number): string {
  const file = path.join(sweepDirectory(store, number), ADVICE_FILE);
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

/** Returns the running jobs of the caller's sweep, oldest first, without the processes that ended ones have left. */
export function runningJobs(store: Store, number: number, listed: readonly JobView[]): BareJob[] {
  const jobs = listed.flatMap(({ label, uid, state, pid, host, started }): BareJob[] => {
    const isOwn = label?.kind === 'sweep' && label.number === number && uid === process.getuid?.();
    if (!isOwn || label.job === undefined || state === 'queued' || state === 'ended') return [];
    const elapsedMs = Math.max(0, Date.now() - Date.parse(started));
    const facts = { job: label.job, command: label.command, pid, host, elapsedMs };
    return [{ ...facts, state: state === 'lost' ? state : 'running', ...(state === 'stopped' && { stopped: true }) }];
  });
  const oldestFirst = jobs.toSorted((a, b) => (b.elapsedMs ?? 0) - (a.elapsedMs ?? 0));
  const isLastTry = (job: BareJob) => oldestFirst.findLast((other) => other.job === job.job) === job;
  return oldestFirst.filter((job) => isLastTry(job) && recordedJob(store, number, job.job) === undefined);
}

/** Returns undefined unless the job has ended. */
export function recordedJob(store: Store, number: number, seq: number): BareJob | undefined {
  return store.all<JobRow>('SELECT * FROM sweepJobs WHERE number = ? AND seq = ?', number, seq).map(endedJob)[0];
}

function endedJob({ seq, state, command, host, started, ended, status, signal, text }: JobRow): BareJob {
  return {
    job: seq,
    state,
    command,
    ...(host !== null && { host }),
    ...(started !== null && ended !== null && { elapsedMs: Math.max(0, ended - started) }),
    ...(status !== null && signal !== null && { status, signal }),
    ...(text !== null && { text }),
  };
}

function countOf(store: Store, number: number, condition: string): number {
  const sql = `SELECT count(*) AS count FROM sweepJobs WHERE number = ? AND ${condition}`;
  return store.all<{ count: number }>(sql, number)[0]?.count ?? 0;
}

function usualTimes(store: Store, number: number): { readonly medianMs?: number | undefined; readonly slowMs: number } {
  const sql = `SELECT json_group_array(ended - started) AS times FROM sweepJobs
    WHERE number = ? AND state = 'done' AND ended IS NOT NULL`;
  const [{ times = '[]' } = {}] = store.all<{ times: string }>(sql, number);
  const sorted = Float64Array.from(JSON.parse(times) as number[]).toSorted();
  const at = (share: number) => sorted[Math.floor(share * sorted.length)];
  const slowMs = sorted.length < SLOW.minSuccesses ? Infinity : Math.max(SLOW.minMs, SLOW.factor * (at(0.9) ?? 0));
  return { medianMs: at(0.5), slowMs };
}

function lastLines(store: Store, number: number, seq: number): string[] {
  using reader = new JobOutputReader(store, number, seq);
  const [stdout = [], stderr = []] = tailsOf(reader.next(), LAST_BYTES).map(({ text }) =>
    readableOutput(text)
      .replace(STYLE_CODES, '')
      .split('\n')
      .filter((line) => line.trim() !== ''),
  );
  return [...stdout.slice(-LAST_LINES), ...stderr.slice(1 - LAST_LINES - Number(stdout.length === 0))].slice(
    -LAST_LINES,
  );
}
