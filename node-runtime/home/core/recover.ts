import { abortMove, resumeSource } from './migration/abort.ts';
import { finishMove } from './migration/finish.ts';
import { reapStaleCopies } from './stale-copies.ts';
import { finishEnd } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { connect, retryForever } from './retry.ts';
import { addressOf, type Job } from '../../job/core/job.ts';

/**
 * Goes on with a job where an agent that was killed left it, by what the journal says: before a move's decision the move
 * is aborted, after it finished; what was not cleared away is; and what runs is served as before.
 */
export async function recoverJob(home: HomeContext, job: Job): Promise<void> {
  if (job.end !== undefined) return finishEnd(home, job);
  // Its ports at once, whatever else there is to do: another job could ask for them.
  await Promise.all([publish(home, job), goOnWith(home, job)]);
}

async function publish(home: HomeContext, job: Job): Promise<void> {
  const address = addressOf(job);
  if (address === undefined) return;
  await retryForever(home, async () => {
    if (job.end === undefined) await home.kernel.publish(job.id, address, job.wish.publish);
  });
}

async function goOnWith(home: HomeContext, job: Job): Promise<void> {
  await retryForever(home, () => home.access.settle(job.host, job.spec.user));
  if (job.move?.phase === 'decided') return finishMove(home, job);
  if (job.move !== undefined) return abortMove(home, job, job.move);
  await reapStaleCopies(home, job);
  if (job.resuming !== undefined) return resumeSource(home, job);
  const address = addressOf(job);
  if (address !== undefined) await retryForever(home, () => route(home, job, address));
  home.settled(job);
  await connect(home, job);
}

async function route(home: HomeContext, job: Job, address: string): Promise<void> {
  if (job.end === undefined)
    await home.kernel.route(job.id, address, job.host === home.self ? 'here' : { member: job.host });
}
