// What a home needs from the logs of its jobs' changes. jobs/home/linux/undo-logs.ts implements it.
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import type { FileState } from './user-files.ts';

/** The logs of one checkpoint id from these numbers on. The file servers write `files`, and the deputy `output`. */
export interface UndoRange {
  readonly user: JobUser;
  readonly id: string;
  readonly files: number;
  readonly output?: number | undefined;
}

export interface UndoRefusal {
  readonly kind: 'changed' | 'moved' | 'impossible' | 'unlisted' | 'incomplete' | 'finished' | 'space' | 'failed';
  readonly path: string;
  readonly error: string;
}

export interface UndoReport {
  readonly refusal?: UndoRefusal;
  /** How many bytes of the job's stdout its file has after the undo, if the undo shortens that. */
  readonly written?: number;
  /** For each of the files that were asked about: its present path, or its state before the job first changed it. */
  readonly files: readonly (string | Pick<FileState, 'size' | 'modified'>)[];
}

export interface UndoLogs {
  /** Makes the job's further changes go to a new, durable log. Returns its number. */
  begin(user: JobUser, id: string, job: string): Promise<number>;
  /** It changes nothing. */
  check(range: UndoRange, files: readonly { readonly path: string; readonly identity: string }[]): Promise<UndoReport>;
  /** Takes the changes back, and logs that as the work of this job, for which `begin` must have been called. */
  apply(range: UndoRange, job: string): Promise<UndoReport>;
  /** Removes the logs before the number that `firstNeeded` returns for their checkpoint id. */
  trim(firstNeeded: (id: string) => number): Promise<void>;
}
