// Adds finished jobs to the job log, once their files and their output are on the disk.
import { groupCommit } from '../../../common/base/group-commit.ts';
import { flushDisks } from './flush-disks.ts';
import { type JobLog, type LogEntry, lineOf } from './job-log.ts';

/**
 * Called when a job's output has been printed. If that job is the last of its group, the result is called with the
 * group's lines and their offset, just before they are written to the log.
 */
export type BeginCommit = () => (lines: string, logBytes: number) => void;

/** Returns a function that resolves when the entry is in the log. It rejects with PlumpError PLUMP_DISK. */
export function jobRecorder(log: JobLog, beginCommit?: BeginCommit): (entry: LogEntry) => Promise<void> {
  const directories = [process.cwd(), process.env['HOME'] ?? '/'];
  let failure: { readonly error: unknown } | undefined;
  const add = groupCommit<{ entry: LogEntry; commit: ReturnType<BeginCommit> | undefined }>(async (group) => {
    // A later commit would cover the output of the jobs that could not be logged.
    if (failure !== undefined) throw failure.error;
    try {
      await flushDisks(directories);
      group.at(-1)?.commit?.(group.map(({ entry }) => `${lineOf(entry)}\n`).join(''), log.size);
      for (const { entry } of group) await log.append(entry);
    } catch (error) {
      failure = { error };
      throw error;
    }
  });
  return (entry) => add({ entry, commit: beginCommit?.() });
}
