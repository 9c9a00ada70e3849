// Reads the detached sweeps of a store.
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import type { SweepView } from '../../../common/model/job/submission.ts';
import { Store } from './store.ts';

/** The files of a sweep that take the batch's stdout and stderr. */
export const OUTPUT_FILES = ['stdout', 'stderr'] as const;

/** The file with the advice for a sweep or for a user's Slurm jobs. */
export const ADVICE_FILE = 'advice';

/** A sweep's last commit. Its log and its output are brought back to this state after an interruption. */
export interface SweepMark {
  /** The newest lines of the job log as a byte string, and their offset. */
  readonly lines: string;
  readonly logBytes: number;
  /** The sizes of the output files after those jobs. */
  readonly outputBytes: readonly number[];
}

/** The programs in a sweep's command. `editedFrom` has the first job that started after each edit. */
export type SweepPrograms = readonly {
  readonly file: string;
  readonly digest: string;
  readonly editedFrom: readonly number[];
  /** The entries of `editedFrom` from this index on belong to retries. */
  readonly editsBeforeRetry?: number;
}[];

/** A row of the table `sweeps`. Times are milliseconds since 1970. */
export interface SweepRow
  extends Pick<SweepView, 'number' | 'state' | 'command' | 'directory' | 'joblog' | 'total' | 'done' | 'failed'> {
  readonly submitted: number;
  /** 1 if the output is printed while the jobs run. */
  readonly isLive: number;
  readonly isCancelled: number;
  readonly isRetried: number;
  readonly isPaused: number;
  readonly throttle: string | null;
  /** The numbers of the jobs that `sweeps kill` has ended, as JSON. */
  readonly kills: string;
  /** {@link SweepPrograms} as JSON. */
  readonly programs: string;
  /** A {@link SweepMark} as JSON. */
  readonly mark: string;
  readonly expectedEnd: number | null;
  readonly ended: number | null;
  readonly status: number | null;
  readonly text: string | null;
}

export function sweepDirectory({ directory }: Store, number: number): string {
  return path.join(directory, `${number}`);
}

/** @throws PlumpError PLUMP_REFUSED if the user has no such sweep */
export function sweepRow(store: Store | undefined, number: number): SweepRow {
  const row = store?.all<SweepRow>('SELECT * FROM sweeps WHERE number = ?', number)[0];
  if (row !== undefined) return row;
  throw new PlumpError('PLUMP_REFUSED', `you have no sweep ${number}`, { hint: "'plumpos sweeps' lists yours" });
}

/** @throws PlumpError PLUMP_REFUSED if the sweep has no such job */
export function checkJobExists(store: Store, { number, total }: SweepRow, seq: number): void {
  // The numbers in a sweep that has grown can have gaps. One that has succeeded keeps no launch.
  const sql = `SELECT 1 FROM (SELECT number, launch FROM launches UNION ALL SELECT number, launch FROM endedLaunches)
    WHERE number = ?1 AND launch ->> 'highestJob' >= ?2 UNION SELECT 1 FROM sweepJobs WHERE number = ?1 AND seq = ?2`;
  if (seq < 1 || (seq > total && store.all(sql, number, seq).length === 0))
    throw new PlumpError('PLUMP_REFUSED', `sweep ${number} has no job ${seq}, but ${total} in all`);
}

export function markOf({ mark }: SweepRow): SweepMark {
  return JSON.parse(mark) as SweepMark;
}

export function programsIn({ programs }: SweepRow): SweepPrograms {
  return JSON.parse(programs) as SweepPrograms;
}

/** Returns the calling user's sweeps, oldest first. */
export function listSweeps(): SweepView[] {
  using store = Store.existing();
  const rows = store?.all<SweepRow>('SELECT * FROM sweeps ORDER BY number') ?? [];
  const text = rows.some(({ ended }) => ended === null) ? store?.trouble : undefined;
  return rows.map((row) =>
    sweepView(row.ended === null && text !== undefined ? { ...row, state: 'waiting', text } : row),
  );
}

/** The reason for which a paused sweep waits. */
export function pauseText(number: number): string {
  return `it is paused; 'plumpos sweeps continue ${number}' starts its other jobs`;
}

export function sweepView(stored: SweepRow): SweepView {
  // The sweep's process may not have noticed the pause yet.
  const paused = stored.isPaused === 1 && stored.ended === null;
  const row = {
    ...stored,
    ...(paused && { state: 'waiting' as const, text: pauseText(stored.number), expectedEnd: null }),
  };
  const { number, state, command, directory, joblog, total, done, failed, expectedEnd, ended, status, text } = row;
  const time = (ms: number) => new Date(ms).toISOString();
  const edits = programsIn(row).flatMap(({ file, editedFrom, editsBeforeRetry = Infinity }) =>
    editedFrom.map((fromJob, index) => ({ file, fromJob, ...(index >= editsBeforeRetry && { inRetry: true }) })),
  );
  return {
    number,
    state,
    command,
    directory,
    joblog,
    total,
    done,
    failed,
    submitted: time(row.submitted),
    ...(expectedEnd !== null && { expectedEnd: time(expectedEnd) }),
    ...(ended !== null && { ended: time(ended) }),
    ...(status !== null && { status }),
    ...(text !== null && { text }),
    ...(paused && { paused }),
    ...(row.throttle !== null && { throttle: row.throttle }),
    ...(edits.length > 0 && { edits }),
  };
}
