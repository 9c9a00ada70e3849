// Aborts a migration before its commit point. See "Abort" in docs/migration-protocol.md.
import { messageOf } from '../../../base/errors.ts';
import { markStale, reapStaleCopies } from '../stale-copies.ts';
import { loseJob } from '../checkpoints/lose-job.ts';
import type { HomeContext } from '../home-context.ts';
import { connect } from '../retry.ts';
import { currentRef, type Job, type Move } from '../../../job/core/job.ts';
import { retryUntilAcknowledged } from './retry-until-acknowledged.ts';

/**
 * Records the abort, discards the target's copy, revokes its access and resumes the source. The job stays stopped until
 * the source answers. If it never does, the host watch ends the job, which also ends this call. Idempotent.
 */
export async function abortMove(home: HomeContext, job: Job, move: Move): Promise<void> {
  if (job.move === move) {
    markStale(job, { member: move.to, generation: move.generation, runs: false });
    job.move = undefined;
    job.resuming = move.generation;
    await home.table.update(job);
  }
  await reapStaleCopies(home, job);
  await resumeSource(home, job);
}

/** Asks the source to relock, repair and resume the job. Recovery repeats this if the agent was killed in between. */
export async function resumeSource(home: HomeContext, job: Job): Promise<void> {
  const resuming = job.resuming;
  if (resuming === undefined) return;
  try {
    const resume = () => home.host(job.host).resume(currentRef(home.self, job), resuming);
    await retryUntilAcknowledged(home, job, resume, () => reapStaleCopies(home, job));
  } catch (error) {
    home.stop.throwIfAborted();
    const cause = resuming === job.saving ? 'a checkpoint' : 'an abort';
    const text = `${home.liveness.name(job.host)} could not resume the job after ${cause}: ${messageOf(error)}`;
    await loseJob(home, job, text);
  }
  if (job.end !== undefined) return;
  job.resuming = undefined;
  home.settled(job);
  await home.table.update(job);
  await connect(home, job);
}
