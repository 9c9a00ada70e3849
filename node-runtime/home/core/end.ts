// Ends a job: records the end, removes or fences its copies, and then tells the deputy.
import { markStale, reapStaleCopies } from './stale-copies.ts';
import { resumeHint } from './checkpoints/checkpoint-store.ts';
import type { HomeContext } from './home-context.ts';
import { tryThenRetryInBackground, retryForever } from './retry.ts';
import {
  FAILURE_STATUS,
  addressOf,
  type Job,
  type JobEnd,
  type StaleCopy,
  STOPPED_STATUS,
} from '../../job/core/job.ts';

/** A member that has been silent for this long is fenced first, without waiting for another request to time out. */
export const SILENT_MS = 5000;
/** A shell reports a program that a signal has killed as this plus the signal's number. */
export const SIGNALLED_STATUS = 128;
const SIGKILL_STATUS = SIGNALLED_STATUS + 9;

/**
 * Writes the end to the journal, removes the copies on members that answer and fences the others. The deputy is told
 * last, so that whoever learns of the end can rely on the job making no more writes. A second call does nothing.
 */
export async function endJob(home: HomeContext, job: Job, end: JobEnd): Promise<void> {
  if (job.end !== undefined) return;
  home.ended(job);
  job.end = end;
  job.state = 'ended';
  const exited = hasExited(home, job, end);
  if (job.generation > 0) markStale(job, { member: job.host, generation: job.generation, runs: !exited, exited });
  home.access.ended(job, exited && (end.status ?? 0) <= SIGNALLED_STATUS);
  if (job.move !== undefined) markStale(job, { member: job.move.to, generation: job.move.generation, runs: false });
  job.move = undefined;
  job.resuming = undefined;
  await home.table.update(job);
  if (end.text !== '')
    home.event(end.status === STOPPED_STATUS ? 'job.saved' : 'job.lost', `job ${job.deputy.pid}: ${end.text}`, {
      pid: job.deputy.pid,
      id: job.id,
    });
  await finishEnd(home, job);
}

/**
 * Whether the job's PID 1 has reported the end or has exited. It does so only after all other tasks are gone and their
 * writes have reached home, so the user's next job on that host need not wait for this one to be removed.
 */
function hasExited(home: HomeContext, job: Job, { status, text }: JobEnd): boolean {
  return text === '' && status !== SIGKILL_STATUS && job.move === undefined && !home.withoutDeputy.has(job);
}

/** The part of {@link endJob} after the journal write. Recovery repeats it if the agent was killed in between. */
export async function finishEnd(home: HomeContext, job: Job): Promise<void> {
  const end = job.end;
  if (end === undefined) return;
  const address = addressOf(job);
  // If a stale copy lingers for long, a new job may have been given the address.
  const isReassigned = home.table.live().some((other) => addressOf(other) === address);
  if (address !== undefined && !isReassigned)
    await tryThenRetryInBackground(home, () => home.kernel.release(job.id, address, job.wish.publish));
  const silent = job.owed.some(({ member }) => home.liveness.silentMs(member) > SILENT_MS);
  const fence = ({ member }: StaleCopy) => retryForever(home, () => home.access.settle(member, job.spec.user));
  if (silent) await Promise.all(job.owed.map(fence));
  else await reapStaleCopies(home, job);
  // The deputy prints this text only if it has not received the exit status from the shim.
  const lost = `the job ended on ${home.liveness.name(job.host)}, but its exit status was lost`;
  const text = end.text || (end.status === undefined ? lost : '');
  const hint = end.text === '' || end.status === STOPPED_STATUS ? undefined : resumeHint(home.checkpoints, job);
  const notifyDeputy = () => home.relay.over(job, end.status ?? FAILURE_STATUS, hint ? `${text}; ${hint}` : text);
  // A status without a text comes from the deputy itself, unless home has killed the job.
  const isKnown = text === '' && end.status !== SIGKILL_STATUS;
  const needsNotice = () => !isKnown && !home.withoutDeputy.has(job);
  await tryThenRetryInBackground(home, () => (needsNotice() ? notifyDeputy() : Promise.resolve()));
  if (silent) await reapStaleCopies(home, job);
}
