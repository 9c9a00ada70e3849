// The record of the files to which a job of a detached sweep has appended. jobs/homefs/server/repeats/appends.c writes it.
import type { JobLabel } from './job-label.ts';

/** Returns its name in the user's directory of undo logs, or undefined for a job that has none. */
export function appendsName({ kind, number, job }: Omit<JobLabel, 'command'>): string | undefined {
  return kind === 'sweep' && number !== undefined && job !== undefined ? `sweep-${number}-${job}` : undefined;
}
