import { messageOf, PlumpError } from '../../base/errors.ts';
import { nextBackoffMs } from '../../base/backoff.ts';
import { CLEANUP_BACKOFF } from '../../job/core/cleanup-backoff.ts';
import type { HomeContext } from './home-context.ts';
import { type Job, type StaleCopy, refOf } from '../../job/core/job.ts';

/** Longer than a host keeps a guest whose home is silent: by then it has killed it. */
const ORPHAN_MARGIN_MS = 60_000;

/**
 * Kills copies of the job that must not be any more, where their members answer, and takes back what those members were
 * allowed. Whatever cannot be reached stays owed. Safe to call at any time and again.
 */
export async function reapStaleCopies(home: HomeContext, job: Job): Promise<void> {
  const members = new Set(job.owed.map(({ member }) => member));
  await Promise.all([...members].map((member) => payMember(home, job, member)));
}

async function payMember(home: HomeContext, job: Job, member: string): Promise<void> {
  const paid: StaleCopy[] = [];
  for (const owed of job.owed.filter((one) => one.member === member)) {
    if (!(await isGone(home, job, owed))) continue;
    job.owed = job.owed.filter((one) => one.member !== member || one.generation !== owed.generation);
    paid.push(owed);
  }
  try {
    // The kernel before the journal: an agent that is killed in between does both again.
    await home.access.settle(member, job.spec.user);
  } catch (error) {
    // As long as that member may do what it should not, it is owed.
    for (const owed of paid) markStale(job, owed);
    home.event('job.trouble', messageOf(error));
  }
  if (paid.length > 0) await home.table.note(job);
}

async function isGone(home: HomeContext, job: Job, owed: StaleCopy): Promise<boolean> {
  const { member, generation } = owed;
  if (home.contacts.fate(member) !== 'there') return true;
  const known = home.stuck.get(owed);
  if (known !== undefined && home.clock.now() < known.againMs) return false;
  try {
    const { text } = await home.host(member).discard(refOf(home.self, job, generation));
    fetchExitReason(home, job, { member, generation, text });
    return true;
  } catch (error) {
    if (!(error instanceof PlumpError) || error.code !== 'PLUMP_UNREACHABLE') {
      const text = `${home.contacts.name(member)} could not remove a stale copy yet: ${messageOf(error)}`;
      if (known === undefined) home.event('job.left-over', text);
      const waitMs = nextBackoffMs(CLEANUP_BACKOFF, known?.waitMs);
      home.stuck.set(owed, { againMs: home.clock.now() + waitMs, waitMs });
      return false;
    }
    // What ran there may have left writes that wait for home: it is cut off until that member answers, however long that takes.
    return !owed.runs && isGivenUp(home, job, owed);
  }
}

/** Its member has been silent for so long that it has killed this copy. */
function isGivenUp({ contacts }: HomeContext, { spec }: Job, { member }: StaleCopy): boolean {
  return contacts.silentMs(member) > spec.orphanMs + ORPHAN_MARGIN_MS;
}

/** Nobody else may have its address: it runs, or a copy of it may. */
export function holdsAddress(home: HomeContext, job: Job): boolean {
  return job.end === undefined || job.owed.some((owed) => !isGivenUp(home, job, owed));
}

/** The last word of a job's host, which comes after the end was known: why the kernel killed it. Heard once. */
export function fetchExitReason(
  home: HomeContext,
  job: Job,
  { member, generation, text }: Pick<StaleCopy, 'member' | 'generation'> & { readonly text: string | undefined },
): void {
  const { end, host, deputy, id } = job;
  if (text === undefined || end?.text !== '' || end.status === 0 || host !== member || job.generation !== generation)
    return;
  job.end = { ...end, text };
  home.event('job.killed', `job ${deputy.pid} on ${home.contacts.name(member)}: ${text}`, { pid: deputy.pid, id });
}

/** Adds a copy that must not be any more; the caller saves the job. */
export function markStale(job: Job, owed: StaleCopy): void {
  const same = (one: StaleCopy) => one.member === owed.member && one.generation === owed.generation;
  job.owed = [...job.owed.filter((one) => !same(one)), owed];
}
