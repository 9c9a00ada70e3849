// Continues a job from the journal after an agent restart. See "Recovery" in docs/migration-protocol.md.
import { abortMove, resumeSource } from './migration/abort.ts';
import { finishMove } from './migration/finish.ts';
import { reapStaleCopies } from './stale-copies.ts';
import { finishEnd } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { connect, retryForever } from './retry.ts';
import { addressOf, type Job } from '../../job/core/job.ts';

/**
 * Aborts an open migration, finishes a decided one and removes stale copies. A running job gets its file access, route,
 * published ports and relay entry back.
 */
export async function recoverJob(home: HomeContext, job: Job): Promise<void> {
  if (job.end !== undefined) return finishEnd(home, job);
  // Publish the ports without waiting for the other steps, or another job could take them.
  await Promise.all([publish(home, job), continueJob(home, job)]);
}

async function publish(home: HomeContext, job: Job): Promise<void> {
  const address = addressOf(job);
  if (address === undefined) return;
  await retryForever(home, async () => {
    if (job.end === undefined) await home.kernel.publish(job.id, address, job.wish.publish);
  });
}

async function continueJob(home: HomeContext, job: Job): Promise<void> {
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
    await home.kernel.route(job.id, address, job.host === home.self ? 'here' : { member: job.host }, job.spec.user.uid);
}
