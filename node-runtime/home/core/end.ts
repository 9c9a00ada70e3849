import { markStale, reapStaleCopies } from './stale-copies.ts';
import type { HomeContext } from './home-context.ts';
import { tryThenRetryInBackground, retryForever } from './retry.ts';
import { addressOf, type Job, type JobEnd, type StaleCopy } from '../../job/core/job.ts';

/** A member that did not answer for so long is cut off before it is asked again. */
export const SILENT_MS = 5000;

/**
 * The job is over: written down first, then every copy is cleared away where members answer, cut off where they do not
 * (f7 §4), and only then the deputy is told: whoever learns that the job is gone can rely on it. A second end changes
 * nothing.
 */
export async function endJob(home: HomeContext, job: Job, end: JobEnd): Promise<void> {
  if (job.end !== undefined) return;
  home.ended(job);
  job.end = end;
  job.state = 'ended';
  if (job.generation > 0) markStale(job, { member: job.host, generation: job.generation, runs: true });
  if (job.move !== undefined) markStale(job, { member: job.move.to, generation: job.move.generation, runs: false });
  job.move = undefined;
  job.resuming = undefined;
  await home.table.note(job);
  if (end.text !== '')
    home.event('job.lost', `job ${job.deputy.pid}: ${end.text}`, { pid: job.deputy.pid, id: job.id });
  await finishEnd(home, job);
}

/** The rest of an end, again after the agent was killed in it. */
export async function finishEnd(home: HomeContext, job: Job): Promise<void> {
  const end = job.end;
  if (end === undefined) return;
  const address = addressOf(job);
  // One that is owed for long gives its address to another one.
  const isOthers = home.table.live().some((other) => addressOf(other) === address);
  if (address !== undefined && !isOthers)
    await tryThenRetryInBackground(home, () => home.kernel.release(job.id, address, job.wish.publish));
  const silent = job.owed.some(({ member }) => home.contacts.silentMs(member) > SILENT_MS);
  const cutOff = ({ member }: StaleCopy) => retryForever(home, () => home.access.settle(member, job.spec.user));
  if (silent) await Promise.all(job.owed.map(cutOff));
  else await reapStaleCopies(home, job);
  // Read only by a deputy that has not heard the end from the job itself.
  const lost = `the job ended on ${home.contacts.name(job.host)}, but its exit status was lost`;
  const text = end.text || (end.status === undefined ? lost : '');
  const tell = () => home.relay.over(job, end.status ?? 125, text);
  await tryThenRetryInBackground(home, () => (home.alone.has(job) ? Promise.resolve() : tell()));
  if (silent) await reapStaleCopies(home, job);
}
