// What a detached sweep adds to a batch. Nobody is there to start it again, so it waits where a batch would fail.
import type { Writable } from 'node:stream';
import type { HostedExit, LogEntry } from './job-log.ts';
import type { JobGate } from './job-gate.ts';
import type { Attempt } from './attempt.ts';
import type { JobOutput } from './output.ts';
import type { Job } from './pending-jobs.ts';

/** Runs a write that may be repeated, and waits while its disk is full. */
export type Persist = <T>(write: () => T | Promise<T>) => Promise<T>;

/**
 * Called when a job's output has been printed. If that job is the last of its group, the result is called with the
 * group's lines and their offset, just before they are written to the log.
 */
export type BeginCommit = (entry: LogEntry) => (lines: string, logBytes: number) => void;

/** The waits of one job. They throw when they have lasted too long. */
export interface JobWaits extends Disposable {
  /** Resolves when a try makes sense. @param directories must have free space */
  untilReady(directories: readonly string[]): Promise<void>;
  /** Resolves to whether a refused job is to be submitted again. @param trouble home's reason, if that can pass */
  afterRefusal(trouble: string | undefined): Promise<boolean>;
  /** The job has failed for space on a nearly full disk, so `untilReady` waits for more. */
  lackedSpace(directory: string): void;
  started(): void;
  ended(): void;
}

/** Keeps what `plumpos sweeps show` and `sweeps output --job` need to know about each job. */
export interface JobRecords {
  /** Returns the names of the files for a job's stdout and stderr. */
  filesOf(seq: number): readonly string[];
  skipped(job: Job, exit: HostedExit): void;
  finished(job: Job, attempt: Attempt): void;
  /** @param results the names of its directory below that of --results, if its output is there */
  printed(job: Job, output: JobOutput, results: readonly string[] | undefined): void;
  /** The job's output will not be printed. */
  interrupted(job: Job, output: JobOutput): void;
}

export interface Detachment {
  readonly adviceFile: string;
  readonly number: number;
  readonly records: JobRecords;
  readonly gate: JobGate;
  /** Returns what replaces the value of -j, if anything. It is 0 during a pause. */
  limit(): number | undefined;
  /** The listener is called when `limit` may have changed. */
  onSteered(listener: () => void): void;
  /** Returns the size of the file behind `stdout` (0) or `stderr` (1). */
  sizeOf(stream: number): number;
  readonly stdout: Writable;
  readonly stderr: Writable;
  readonly beginCommit: BeginCommit;
  readonly persist: Persist;
  /** Like `persist`, and also waits for the directory of --results. */
  readonly persistResult: Persist;
  /** Takes the number of jobs that wait for a silent host. */
  readonly onStalled: (count: number) => void;
  /** @param stop ends the waits early */
  waitsOf(seq: number, stop: AbortSignal): JobWaits;
}

/** A batch in the foreground fails at once. */
export const writeOnce: Persist = async (write) => await write();
