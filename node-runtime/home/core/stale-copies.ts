// Removes copies of a job that may still exist but must not run. See "Stale copies" in docs/migration-protocol.md.
import { messageOf, PlumpError } from '../../base/errors.ts';
import { nextBackoffMs } from '../../base/backoff.ts';
import { CLEANUP_BACKOFF } from '../../job/core/cleanup-backoff.ts';
import type { HomeContext } from './home-context.ts';
import { type Job, type StaleCopy, refOf } from '../../job/core/job.ts';

/** Added to a job's `orphan-ttl`. After that time a host that cannot reach home has certainly killed the guest. */
const ORPHAN_MARGIN_MS = 60_000;

/**
 * Discards the job's stale copies on members that answer, and updates those members' file access. A copy on an
 * unreachable member stays in `job.owed`. Idempotent, and safe to call at any time.
 */
export async function reapStaleCopies(home: HomeContext, job: Job): Promise<void> {
  const members = new Set(job.owed.map(({ member }) => member));
  await Promise.all([...members].map((member) => reapOnMember(home, job, member)));
}

async function reapOnMember(home: HomeContext, job: Job, member: string): Promise<void> {
  const removed: StaleCopy[] = [];
  for (const copy of job.owed.filter((other) => other.member === member)) {
    if (!(await isGone(home, job, copy))) continue;
    job.owed = job.owed.filter((other) => other.member !== member || other.generation !== copy.generation);
    removed.push(copy);
  }
  try {
    // Update the kernel before the journal, so that the next agent repeats both if this one is killed in between.
    await home.access.settle(member, job.spec.user);
  } catch (error) {
    // Keep the copies in the journal until the member's access has been withdrawn.
    for (const copy of removed) markStale(job, copy);
    home.event('job.trouble', messageOf(error));
  }
  if (removed.length > 0) await home.table.update(job);
}

async function isGone(home: HomeContext, job: Job, copy: StaleCopy): Promise<boolean> {
  const { member, generation } = copy;
  if (home.liveness.statusOf(member) !== 'there') return true;
  const backoff = home.cleanupBackoffs.get(copy);
  if (backoff !== undefined && home.clock.now() < backoff.retryAtMs) return false;
  try {
    const { text } = await home.host(member).discard(refOf(home.self, job, generation));
    fetchExitReason(home, job, { member, generation, text });
    return true;
  } catch (error) {
    if (!(error instanceof PlumpError) || error.code !== 'PLUMP_UNREACHABLE') {
      const text = `${home.liveness.name(member)} could not remove a stale copy yet: ${messageOf(error)}`;
      if (backoff === undefined) home.event('job.left-over', text);
      const waitMs = nextBackoffMs(CLEANUP_BACKOFF, backoff?.waitMs);
      home.cleanupBackoffs.set(copy, { retryAtMs: home.clock.now() + waitMs, waitMs });
      return false;
    }
    // A copy that was running may have left pending writes, so its member stays fenced until it answers.
    return !copy.runs && hasOrphanExpired(home, job, copy);
  }
}

/** Whether the member has been silent for so long that it has killed this copy itself. */
function hasOrphanExpired({ liveness }: HomeContext, { spec }: Job, { member }: StaleCopy): boolean {
  return liveness.silentMs(member) > spec.orphanMs + ORPHAN_MARGIN_MS;
}

/** Whether the job's IP address is still in use by the job or by a stale copy. */
export function holdsAddress(home: HomeContext, job: Job): boolean {
  return job.end === undefined || job.owed.some((copy) => !hasOrphanExpired(home, job, copy));
}

/** Adds the host's explanation of why the kernel killed the job, which arrives after the end. Only the first counts. */
export function fetchExitReason(
  home: HomeContext,
  job: Job,
  { member, generation, text }: Pick<StaleCopy, 'member' | 'generation'> & { readonly text: string | undefined },
): void {
  const { end, host, deputy, id } = job;
  if (text === undefined || end?.text !== '' || end.status === 0 || host !== member || job.generation !== generation)
    return;
  job.end = { ...end, text };
  home.event('job.killed', `job ${deputy.pid} on ${home.liveness.name(member)}: ${text}`, { pid: deputy.pid, id });
}

/** Adds a stale copy to the job. The caller must save the job. */
export function markStale(job: Job, copy: StaleCopy): void {
  const same = (other: StaleCopy) => other.member === copy.member && other.generation === copy.generation;
  job.owed = [...job.owed.filter((other) => !same(other)), copy];
}
