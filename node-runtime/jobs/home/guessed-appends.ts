// Writes the record of appends for a sweep's job that stays at home, where no file server sees what it does.
import { open } from 'node:fs/promises';
import path from 'node:path';
import { bytesOf } from '../../common/base/byte-text.ts';
import { appendTargets } from '../../common/guesses/append-targets.ts';
import { appendsName } from '../../common/model/job/appends.ts';
import { syncPath } from '../../system/linux/files/sync-path.ts';
import { makeUserDirectory } from '../../system/linux/files/user-directories.ts';
import type { Job } from '../job/core/job.ts';
import type { Journal } from './core/job-table.ts';

/** The record is durable before the job starts. @param directory has a directory for each user */
export function withGuessedAppends(journal: Journal, directory: string): Journal {
  const recorded = new WeakSet<Job>();
  return {
    ended: () => journal.ended(),
    keepEnded: (job) => journal.keepEnded(job),
    remove: (id) => journal.remove(id),
    async put(job, durable) {
      await journal.put(job, durable);
      if (!job.local || job.state.name !== 'reserving' || recorded.has(job)) return;
      recorded.add(job);
      await record(directory, job);
    },
  };
}

async function record(directory: string, { options, spec: { user } }: Job): Promise<void> {
  const label = options.task?.label;
  const name = label && appendsName(label);
  const [target] = appendTargets(label?.command ?? '').results;
  if (name === undefined || target === undefined) return;
  makeUserDirectory(directory, user.uid, user.gid);
  const own = path.join(directory, `${user.uid}`);
  // It exists already if the user has asked for this try.
  await using file = await open(path.join(own, name), 'wx', 0o600).catch(() => undefined);
  await file?.chown(user.uid, user.gid);
  await file?.writeFile(`${bytesOf(target)}\0`, 'latin1');
  await file?.sync();
  await syncPath(own);
}
