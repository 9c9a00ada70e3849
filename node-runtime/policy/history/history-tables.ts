// The SQL of the history: writing, averaging, pruning and reading its tables.
import {
  HISTORY_PAGE,
  type HistoryEnd,
  type HistoryMove,
  type HistoryRecords,
  type Period,
  type RecordQuery,
} from '../../common/model/history.ts';
import type { JobPeriod } from './core/job-periods.ts';
import { averaged, INTERVALS, intervalStart, SAMPLES_KEPT, type StoredSample } from './core/samples.ts';
import type { Sql } from './history-file.ts';

/** The maximum number of rows in each of `jobs`, `ended` and `moves`. */
export const MAX_RECORDS = 100_000;
/** Marks are limited per user, so that one user cannot push out those of another. */
export const MAX_MARKS_PER_USER = 1000;

/** What was recorded since the last write. */
export interface Batch {
  readonly samples: readonly StoredSample[];
  readonly jobs: readonly JobPeriod[];
  readonly moves: readonly Omit<HistoryMove, 'row'>[];
}

/** Writes a batch, and averages the intervals that ended before `now` into the coarser resolutions. */
export function writeBatch(sql: Sql, { samples, jobs, moves }: Batch, now: number): void {
  for (const sample of samples) insertSample(sql, sample, 0);
  const upsertJob = sql(`INSERT INTO jobs
    VALUES (NULL, :since, :until, :job, :pid, :uid, :host, :moves, :cpuMs, :memoryBytes, :command, :label)
    ON CONFLICT (job, since) DO UPDATE
    SET until = :until, host = :host, moves = :moves, cpuMs = :cpuMs, memoryBytes = :memoryBytes`);
  for (const job of jobs) upsertJob.run(job);
  const insertMove = sql(`INSERT INTO moves
    VALUES (NULL, :time, :job, :pid, :uid, :source, :target, :why, :bytes, :frozenMs, :totalMs)`);
  for (const move of moves) insertMove.run(move);
  average(sql, INTERVALS[0], INTERVALS[1], now);
  if (average(sql, INTERVALS[1], INTERVALS[2], now)) expireRecords(sql);
  for (const seconds of INTERVALS)
    sql(`DELETE FROM samples WHERE seconds = ?1
      AND row <= (SELECT row FROM samples WHERE seconds = ?1 ORDER BY row DESC LIMIT 1 OFFSET ${SAMPLES_KEPT})`).run(
      seconds,
    );
  for (const table of ['jobs', 'moves'])
    sql(`DELETE FROM ${table} WHERE row <= (SELECT max(row) FROM ${table}) - ${MAX_RECORDS}`).run();
}

/** Writes the records of ended jobs. One that is already there is updated. */
export function writeEnded(sql: Sql, jobs: readonly Omit<HistoryEnd, 'row'>[]): void {
  const upsert = sql(`INSERT INTO ended VALUES (NULL, :time, :started, :job, :pid, :uid, :hosts, :queuedMs, :elapsedMs,
    :cpuMs, :peakBytes, :status, :cause, :text, :command, :label) ON CONFLICT (started, pid, job) DO UPDATE
    SET hosts = :hosts, cpuMs = :cpuMs, peakBytes = :peakBytes, status = :status, cause = :cause, text = :text`);
  for (const job of jobs) upsert.run({ ...job, hosts: job.hosts.join(' ') });
  sql(`DELETE FROM ended WHERE row <= (SELECT max(row) FROM ended) - ${MAX_RECORDS}`).run();
}

export function insertMark(sql: Sql, time: number, uid: number, text: string): void {
  sql('INSERT INTO marks VALUES (NULL, ?, ?, ?)').run(time, uid, text);
  sql(`DELETE FROM marks WHERE uid = ?1
    AND row <= (SELECT row FROM marks WHERE uid = ?1 ORDER BY row DESC LIMIT 1 OFFSET ${MAX_MARKS_PER_USER})`).run(uid);
}

/** Reads the finest resolution that reaches back to `from`, followed by the finer samples that it does not yet have. */
export function readSamples(sql: Sql, { from, to }: Period): StoredSample[] {
  const covers = (seconds: number) => {
    const kept = sql('SELECT count(*) AS count, min(time) AS first FROM samples WHERE seconds = ?').get(seconds);
    // The slack lets a request for "the last hour" use the samples that cover an hour.
    return Number(kept?.['count']) < SAMPLES_KEPT || Number(kept?.['first']) <= from + (to - from) / 50;
  };
  const coarsest = INTERVALS.find(covers) ?? INTERVALS[2];
  const samples: StoredSample[] = [];
  let after = 0;
  for (const seconds of INTERVALS.filter((interval) => interval <= coarsest).toReversed()) {
    const rows = sql('SELECT * FROM samples WHERE seconds = ? AND row > ? AND time > ? AND time <= ?');
    samples.push(...rows.all(seconds, after, from - seconds * 1000, to).map(sampleIn));
    after = lastSource(sql, seconds);
  }
  // A clock that was set back makes times repeat. The later recording wins.
  return [...new Map(samples.map((sample) => [sample.time, sample])).values()].toSorted((a, b) => a.time - b.time);
}

/** Reads one page of the records that a user may see. Root sees all, and everyone sees all marks. */
export function readRecords<T extends keyof HistoryRecords>(
  sql: Sql,
  table: T,
  uid: number,
  { from, to, before = Number.MAX_SAFE_INTEGER, job = '', limit = HISTORY_PAGE }: RecordQuery,
): HistoryRecords[T][] {
  const [first, last] = table === 'jobs' ? ['since', 'until'] : ['time', 'time'];
  const visible = table === 'marks' ? '' : "AND :uid IN (0, uid) AND :job IN ('', job)";
  const statement = sql(`SELECT * FROM ${table} WHERE row < :before AND ${last} >= :from AND ${first} <= :to ${visible}
    ORDER BY row DESC LIMIT min(:limit, ${HISTORY_PAGE})`);
  const rows = statement.all({ before, from, to, limit, ...(table !== 'marks' && { uid, job }) });
  const withHosts = (row: (typeof rows)[number]) => ({
    ...row,
    hosts: String(row['hosts']).split(' ').filter(Boolean),
  });
  return (table === 'ended' ? rows.map(withHosts) : rows) as unknown as HistoryRecords[T][];
}

function insertSample(sql: Sql, { seconds, time, users, members }: StoredSample, source: number): void {
  const insert = sql('INSERT INTO samples VALUES (NULL, ?, ?, ?, ?, ?)');
  insert.run(seconds, time, source, JSON.stringify(users), JSON.stringify(members));
}

function sampleIn({ time, seconds, users, members }: Readonly<Record<string, unknown>>): StoredSample {
  return { time, seconds, users: JSON.parse(String(users)), members: JSON.parse(String(members)) } as StoredSample;
}

/** Returns the row of the last finer sample that this resolution includes. */
function lastSource(sql: Sql, seconds: number): number {
  const last = sql('SELECT lastSource FROM samples WHERE seconds = ? ORDER BY row DESC LIMIT 1').get(seconds);
  return Number(last?.['lastSource'] ?? 0);
}

/** Averages the finished intervals of a resolution from the stored finer samples. Returns whether there was one. */
function average(sql: Sql, finer: number, seconds: number, now: number): boolean {
  const rows = sql('SELECT * FROM samples WHERE seconds = ? AND row > ? AND time NOT BETWEEN ? AND ? ORDER BY row');
  const current = intervalStart(now, seconds);
  const finished = rows.all(finer, lastSource(sql, seconds), current, current + seconds * 1000 - 1);
  for (const [time, group] of Map.groupBy(finished, (row) => intervalStart(Number(row['time']), seconds)))
    insertSample(sql, averaged(group.map(sampleIn), time, seconds), Number(group.at(-1)?.['row']));
  return finished.length > 0;
}

/**
 * Deletes the records that are older than all samples, once 30 days are recorded. Counting samples instead of
 * comparing with the clock means that a wrong clock cannot erase the history.
 */
function expireRecords(sql: Sql): void {
  const kept = sql('SELECT count(*) AS count, min(time) AS first FROM samples WHERE seconds = ?').get(INTERVALS[2]);
  if (Number(kept?.['count']) < SAMPLES_KEPT) return;
  const first = Number(kept?.['first']);
  sql('DELETE FROM jobs WHERE until < ?').run(first);
  for (const table of ['ended', 'moves', 'marks']) sql(`DELETE FROM ${table} WHERE time < ?`).run(first);
}
