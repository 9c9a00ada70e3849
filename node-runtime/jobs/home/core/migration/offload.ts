// Handles a balancer's request to migrate one of this home's jobs.
import { withoutControls } from '../../../../common/base/controls.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { isUrgentReason, type OffloadRequest, type OffloadResult } from '../../../../common/model/job/guest.ts';
import { CPU_KINDS } from '../../../../common/model/obstacles/member-kinds.ts';
import { obstaclesOf, summaryOf } from '../../../../common/model/obstacles/refusal.ts';
import type { Uses } from '../home-parts.ts';
import { currentRef, type Job } from '../../../job/core/job.ts';
import { hasJustGoneOn } from '../batch/next-commands.ts';
import { coresObstacles } from '../start/placement.ts';
import { moveObstacle } from '../start/constraints.ts';
import { TargetError } from './move.ts';
import type { Mover } from './mover.ts';
import { traitsOf } from '../job-traits.ts';

export type OffloadDeps = Uses<
  'self' | 'clock' | 'host' | 'stop' | 'event' | 'members' | 'settings' | 'balance' | 'liveness' | 'failingHosts'
>;

/** The reason why home forbids this automatic migration, or undefined if it allows it. */
export function objection(home: OffloadDeps, job: Job, { to, why }: OffloadRequest): string | undefined {
  const { stay, stayHome } = home.settings();
  const { pinned, options } = job;
  if (pinned.length > 0) return summaryOf(pinned);
  if (typeof options.where === 'object' && !options.where.includes(to))
    return 'it was started for other members (--on)';
  const blocker = moveObstacle(home, job, to);
  if (blocker !== undefined) return blocker.text;
  const target = home.members().find(({ overlay }) => overlay === to);
  const [tooFew] = target === undefined || isUrgentReason(why) ? [] : coresObstacles(target, job.spec.cores);
  if (tooFew !== undefined) return tooFew.text;
  // stay and lstay apply only to optional migrations. A guest that stayed on a leaving host would be killed.
  if (why === 'leave') return undefined;
  if (!isUrgentReason(why) && home.failingHosts.endangers(job, to))
    return `jobs of its batch have failed on ${home.liveness.name(to)}`;
  if (stay) return 'its home has disabled automatic migration (stay)';
  return stayHome && to !== home.self ? 'its home keeps its jobs (lstay)' : undefined;
}

/** Checks the request against the job's policy and home's settings, and then migrates the job in the usual way. */
export async function offload(
  home: OffloadDeps,
  mover: Mover,
  job: Job,
  request: OffloadRequest,
): Promise<OffloadResult> {
  const reason = objection(home, job, request);
  if (reason !== undefined) return { outcome: 'stays', text: reason };
  // `busy` rather than `stays`, because the job may go to another member and needs no cooldown.
  if (request.why !== 'leave' && home.balance?.allows(request.to) === false)
    return { outcome: 'busy', text: `its home avoids ${home.liveness.name(request.to)} after a recent failure` };
  if (!isUrgentReason(request.why) && hasJustGoneOn(job, home.clock.wall()))
    return { outcome: 'busy', text: 'its present command has only just begun' };
  const before = job.lastGeneration;
  try {
    const { stillMs } = await mover.move(job, { member: request.to, given: request });
    return { outcome: 'moved', stillMs };
  } catch (error) {
    home.stop.throwIfAborted();
    const text = sanitise(messageOf(error));
    if (obstaclesOf(error).some(({ kind }) => kind in CPU_KINDS)) {
      // The job needs no cooldown once its host knows which CPUs to avoid.
      const told = home.host(job.host).steer(currentRef(home.self, job), traitsOf(home.clock, job));
      return {
        outcome: await told.then(
          () => 'busy' as const,
          () => 'stays' as const,
        ),
        text,
      };
    }
    const begun = job.lastGeneration > before;
    const outcome = mover.temporaryPin(job) !== undefined ? 'stays' : outcomeOf(error, begun);
    // A migration that began has already produced its own event.
    if (outcome !== 'stays') return { outcome, ...(begun && { begun }), text };
    const { pid } = job.deputy;
    const [from, to] = [job.host, request.to].map((member) => home.liveness.name(member));
    home.event('job.stays', `job ${pid} stays on ${from}, which would send it to ${to}: ${text}`, { pid });
    return { outcome, ...(begun && { begun }), text };
  }
}

/**
 * Tells the balancer who is to blame. An error of the target is `failed`, unless its reservation had merely expired.
 * Nobody is blamed (`busy`) if the job has ended or has no migration slot. Other errors after the start, such as a
 * failed image transfer, may be either member's fault and are `aborted`.
 */
function outcomeOf(error: unknown, begun: boolean): OffloadResult['outcome'] {
  const isTransient = error instanceof PlumpError && (error.code === 'PLUMP_BUSY' || error.code === 'PLUMP_STOPPED');
  if (error instanceof TargetError) return isTransient ? 'aborted' : 'failed';
  if (isTransient) return 'busy';
  return begun ? 'aborted' : 'stays';
}

function sanitise(text: string): string {
  return withoutControls(text).slice(0, 1000);
}
