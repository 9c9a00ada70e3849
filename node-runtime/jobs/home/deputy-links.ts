// Tells the file servers which process is each job's deputy. jobs/homefs/server/deputies.c reads the links.
import { chmodSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { appendsName } from '../../common/model/job/appends.ts';
import { removeFile } from '../../system/linux/files/remove-file.ts';
import { sharedDirectory } from '../home-services/file-traffic.ts';
import { currentDeputy, type Job } from '../job/core/job.ts';
import type { Journal } from './core/job-table.ts';

/**
 * Keeps a symbolic link from a job's id to its deputy's PID for as long as the journal has the job, which is from
 * before its first copy until after its last. The links are in RAM, so they are written synchronously.
 * The number of the job's command follows the PID, and for a job of a sweep the name of its record of appends.
 * @param run the agent's directory below /run
 */
export function withDeputyLinks(journal: Journal, run: string, recovered: readonly Job[]): Journal {
  const directory = path.join(sharedDirectory(run), 'deputies');
  const targets = new Map<string, string>();
  const link = (job: Job): void => {
    const label = job.options.task?.label;
    const target = [`${currentDeputy(job).pid}.${job.earlierCommands ?? 0}`, label && appendsName(label)]
      .filter(Boolean)
      .join(' ');
    if (targets.get(job.id) === target) return;
    // A server takes a job without a link for ended, so the link is replaced in one step.
    const next = path.join(directory, 'next');
    removeFile(next);
    symlinkSync(target, next);
    renameSync(next, path.join(directory, job.id));
    targets.set(job.id, target);
  };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  chmodSync(directory, 0o711);
  for (const job of recovered) link(job);
  return {
    ended: () => journal.ended(),
    keepEnded: (job) => journal.keepEnded(job),
    async put(job, durable) {
      link(job);
      await journal.put(job, durable);
    },
    async remove(id) {
      targets.delete(id);
      removeFile(path.join(directory, id));
      await journal.remove(id);
    },
  };
}
