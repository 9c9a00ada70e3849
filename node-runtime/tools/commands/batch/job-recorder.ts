// Adds finished jobs to the job log, once their files and their output are on the disk.
import { groupCommit } from '../../../common/base/group-commit.ts';
import { type BeginCommit, type Detachment, writeOnce } from './detachment.ts';
import { flushDisks } from './flush-disks.ts';
import { type JobLog, type LogEntry, lineOf } from './job-log.ts';

/** Returns a function that resolves when the entry is in the log. It rejects with PlumpError PLUMP_DISK. */
export function jobRecorder(log: JobLog, detached?: Detachment): (entry: LogEntry) => Promise<void> {
  const directories = [process.cwd(), process.env['HOME'] ?? '/'];
  const persist = detached?.persist ?? writeOnce;
  let failure: { readonly error: unknown } | undefined;
  const add = groupCommit<{ entry: LogEntry; commit: ReturnType<BeginCommit> | undefined }>(async (group) => {
    // A later commit would cover the output of the jobs that could not be logged.
    if (failure !== undefined) throw failure.error;
    try {
      await flushDisks(directories);
      const lines = group.map(({ entry }) => `${lineOf(entry)}\n`).join('');
      await persist(() => group.at(-1)?.commit?.(lines, log.size));
      for (const { entry } of group) await persist(() => log.append(entry));
    } catch (error) {
      failure = { error };
      throw error;
    }
  });
  return (entry) => add({ entry, commit: detached?.beginCommit(entry) });
}
