// What a detached sweep adds to a batch. Nobody is there to start it again, so it waits where a batch would fail.
import type { Writable } from 'node:stream';
import type { LogEntry } from './job-log.ts';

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

export interface Detachment {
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
