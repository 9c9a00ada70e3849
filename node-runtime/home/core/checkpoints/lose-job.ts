// Decides what follows the loss of a job's host: a resume from its checkpoint, a new start, or its end.
import { FAILURE_STATUS, type Job } from '../../../job/core/job.ts';
import { endJob } from '../end.ts';
import type { HomeContext } from '../home-context.ts';
import { markStale } from '../stale-copies.ts';
import { canRewind, checkpointOf } from './checkpoint-store.ts';

/** A job that never reaches its next checkpoint may be what brings its hosts down. */
const MAX_RESUMES = 5;

/**
 * Gives up the job's current copy. A job that can go on gets a new record under the same id, and the old record counts
 * as ended. Every start, migration or checkpoint that still works on the old one therefore stops as at a job's end.
 */
export async function loseJob(home: HomeContext, job: Job, text: string): Promise<void> {
  if (job.end !== undefined) return;
  const recovery = recoveryOf(home, job);
  if (recovery === undefined) return await endJob(home, job, { status: FAILURE_STATUS, text });
  const unplaced = { state: 'starting', host: home.self, generation: 0, local: true } as const;
  const usedMs = job.usedMs + (home.seen(job)?.cpuMs ?? 0);
  const next: Job = {
    ...job,
    ...unplaced,
    ...recovery,
    usedMs,
    lostBecause: text,
    move: undefined,
    resuming: undefined,
  };
  if (job.move !== undefined) markStale(next, { member: job.move.to, generation: job.move.generation, runs: false });
  if (job.generation > 0) markStale(next, { member: job.host, generation: job.generation, runs: true });
  home.access.ended(job, false);
  Object.assign(job, { state: 'ended', end: { status: FAILURE_STATUS, text }, move: undefined, resuming: undefined });
  home.table.replace(job, next);
  home.relaunch(next);
}

function recoveryOf(home: HomeContext, job: Job): Pick<Job, 'recovery' | 'resumed' | 'retried'> | undefined {
  // The caller already has the status of a program that only its background processes have outlived.
  if (!canRewind(job) || job.successor !== undefined) return undefined;
  const token = checkpointOf(home.checkpoints, job)?.token;
  if (token !== undefined) {
    const times = job.resumed?.token === token ? job.resumed.times + 1 : 1;
    return times > MAX_RESUMES ? undefined : { recovery: 'checkpoint', resumed: { token, times } };
  }
  const retried = (job.retried ?? 0) + 1;
  return retried > (job.wish.retries ?? 0) ? undefined : { recovery: 'start', retried };
}
