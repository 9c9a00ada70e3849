import { messageOf, PlumpError } from '../../../base/errors.ts';
import type { OffloadRequest, OffloadResult } from '../../../model/guest.ts';
import type { HomeContext } from '../home-context.ts';
import type { Job } from '../../../job/core/job.ts';
import { LOCKED } from '../placement.ts';
import { maskObjection } from '../constraints.ts';
import { TargetError } from './move.ts';
import type { Mover } from './mover.ts';

/** Why home does not let a balancer move this job anywhere, or there; undefined when it does. */
function objection(home: HomeContext, job: Job, { to, why }: OffloadRequest): string | undefined {
  const { stay, stayHome } = home.settings();
  const { pinned, wish } = job;
  if (pinned.length > 0) return pinned.find((reason) => reason !== LOCKED) ?? LOCKED;
  if (typeof wish.where === 'object' && !wish.where.includes(to)) return 'it was started for other members (--on)';
  const masked = maskObjection(home, job, to);
  if (masked !== undefined) return masked;
  // Who goes takes its guests with it, and home's knobs are about moves that need not be.
  if (why === 'leave') return undefined;
  if (stay) return 'its home has disabled automatic migration (stay)';
  return stayHome && to !== home.self ? 'its home keeps its jobs (lstay)' : undefined;
}

/** A host's balancer found a better place for a job of this home: home decides, and moves it as by hand. */
export async function offload(
  home: HomeContext,
  mover: Mover,
  job: Job,
  place: OffloadRequest,
): Promise<OffloadResult> {
  const against = objection(home, job, place);
  if (against !== undefined) return { outcome: 'stays', text: against };
  // Another place may do: the job is not to rest for that.
  if (place.why !== 'leave' && home.balance?.allows(place.to) === false)
    return { outcome: 'busy', text: `its home avoids ${home.contacts.name(place.to)} after a recent failure` };
  const before = job.lastGeneration;
  try {
    await mover.move(job, { member: place.to, given: place });
    return { outcome: 'moved' };
  } catch (error) {
    home.stop.throwIfAborted();
    const text = plain(messageOf(error));
    const begun = job.lastGeneration > before;
    const outcome = home.kept.has(job) ? 'stays' : outcomeOf(error, begun);
    // Of a move that was begun the events tell already.
    if (outcome !== 'stays') return { outcome, ...(begun && { begun }), text };
    const { pid } = job.deputy;
    const [from, to] = [job.host, place.to].map((member) => home.contacts.name(member));
    home.event('job.stays', `job ${pid} stays on ${from}, which would send it to ${to}: ${text}`, { pid });
    return { outcome, ...(begun && { begun }), text };
  }
}

/**
 * What the target did wrong is its fault, but for room that it held until it was too late. That the job ended meanwhile, or has no turn
 * now, is nobody's. Where images do not get from one to the other it may be either's.
 */
function outcomeOf(error: unknown, begun: boolean): OffloadResult['outcome'] {
  const passes = error instanceof PlumpError && (error.code === 'PLUMP_BUSY' || error.code === 'PLUMP_STOPPED');
  if (error instanceof TargetError) return passes ? 'aborted' : 'failed';
  if (passes) return 'busy';
  return begun ? 'aborted' : 'stays';
}

function plain(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ').slice(0, 1000);
}
