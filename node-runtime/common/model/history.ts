// The records of a head's history, as the local API reports them. Times are milliseconds since 1970.
import type { JobOutcome } from './job/job.ts';
import type { JobLabel } from './job/job-label.ts';

/**
 * One member in a sample. `load` is openMosix's, `utilisation` is a percentage of all its CPUs, and the peaks are the
 * highest values within the sample's interval. A member whose load is unknown is left out.
 */
export type MemberSample = readonly [
  name: string,
  load: number,
  peakLoad: number,
  utilisation: number,
  usedMB: number,
  peakUsedMB: number,
  memoryMB: number,
];

/** The state of the cluster, averaged over an interval. The job counts are those of the caller, or of all for root. */
export interface HistorySample {
  /** The start of the interval. */
  readonly time: number;
  readonly seconds: number;
  readonly running: number;
  readonly queued: number;
  readonly members: readonly MemberSample[];
}

/** A period that a job spent on one host. `cpuMs` and `memoryBytes` are the last values of that period. */
export interface HistoryJob {
  readonly row: number;
  readonly since: number;
  readonly until: number;
  readonly job: string;
  readonly pid: number;
  readonly uid: number;
  readonly host: string;
  readonly moves: number;
  readonly cpuMs: number;
  readonly memoryBytes: number;
  readonly command: string;
  /** The text of its label, or ''. */
  readonly label: string;
}

/** The record of an ended job. `time` is its end. A job that never left the queue has an empty id. */
export interface HistoryEnd extends JobOutcome {
  readonly row: number;
  readonly time: number;
  readonly started: number;
  readonly job: string;
  readonly pid: number;
  readonly uid: number;
  /** Null if it is unknown. */
  readonly status: number | null;
  /** Why PlumpOS ended it. Empty if it ended by itself. */
  readonly text: string;
  readonly command: string;
  /** The text of its label, or ''. */
  readonly label: string;
}

/** An ended job as its home reports it to the history. The arguments are byte strings. */
export type EndedJob = Omit<HistoryEnd, 'row' | 'command' | 'label'> & {
  readonly argv: readonly string[];
  readonly label?: JobLabel | undefined;
};

/** A finished migration. `why` is `load`, `memory`, `leave` or `request`. */
export interface HistoryMove {
  readonly row: number;
  readonly time: number;
  readonly job: string;
  readonly pid: number;
  readonly uid: number;
  readonly source: string;
  readonly target: string;
  readonly why: string;
  readonly bytes: number;
  readonly frozenMs: number;
  readonly totalMs: number;
}

/** A note from `plumpos mark`. */
export interface HistoryMark {
  readonly row: number;
  readonly time: number;
  readonly uid: number;
  readonly text: string;
}

/** The records that are read in pages, by table. */
export interface HistoryRecords {
  readonly jobs: HistoryJob;
  readonly ended: HistoryEnd;
  readonly moves: HistoryMove;
  readonly marks: HistoryMark;
}

/** A period, including both ends. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

/** Selects a page of records, newest first. */
export interface RecordQuery extends Period {
  /** Only the records whose `row` is smaller, to continue after a full page. */
  readonly before?: number;
  /** Only the records of the job with this id. */
  readonly job?: string;
  /** Fewer records than a full page. */
  readonly limit?: number;
}

/** The number of records in a full page. */
export const HISTORY_PAGE = 5000;
export const MAX_MARK_LENGTH = 200;

/** A history as one user sees it. */
export interface HistoryView {
  /** Returns the samples that overlap the period, oldest first, at the finest resolution that covers it. */
  samples(period: Period): Promise<readonly HistorySample[]>;
  records<T extends keyof HistoryRecords>(table: T, query: RecordQuery): Promise<readonly HistoryRecords[T][]>;
  /** Adds a mark at the current time, and resolves when it is on the disk. */
  mark(text: string): Promise<void>;
}
