// Ends a job that goes on trying to change files after a failed write. It could only fail, and might never end.
import { constants } from 'node:os';
import type { Job } from '../../../job/core/job.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';
import type { Signals } from '../signals.ts';

const { SIGKILL, SIGTERM } = constants.signals;
/** The time for the job's own handlers. */
const GRACE_MS = 10_000;

export function stuckJobsHook({ table, kernel, clock }: Uses<'table' | 'kernel' | 'clock'>, signals: Signals): JobHook {
  /** The first report that is read for a user may be an old one. */
  const lastReports = new Map<number, number>();
  const terminatedAt = new WeakMap<Job, number>();
  const end = (job: Job) => {
    const since = terminatedAt.get(job);
    if (since !== undefined && clock.now() < since + GRACE_MS) return;
    terminatedAt.set(job, clock.now());
    // The next report repeats a signal that has not arrived.
    signals.send(job, since === undefined ? SIGTERM : SIGKILL).catch(() => {});
  };
  return {
    round() {
      for (const [uid, jobs] of Map.groupBy(table.live(), ({ spec }) => spec.user.uid)) {
        const { id, reportedAt } = kernel.stuckJob(uid);
        const isNew = (lastReports.get(uid) ?? reportedAt) !== reportedAt;
        lastReports.set(uid, reportedAt);
        // The next job of a lane has the same id.
        const job = isNew ? jobs.find((each) => each.id === id && each.startedAt < reportedAt) : undefined;
        if (job !== undefined) end(job);
      }
    },
  };
}
