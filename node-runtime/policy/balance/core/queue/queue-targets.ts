// Lists the members that could take a home's queued jobs, and the order in which their CPUs are used.
import { FIELD, FLAG, type Handle } from '../../../../common/model/member/load-message.ts';
import type { BalanceContext } from '../balance-context.ts';
import { tiersOf } from '../load/cpu-tiers.ts';
import { freeSlotsIn, OVERFILL, slotsFor } from './slot-count.ts';
import { sizeOf } from './slot-sizes.ts';
import type { CpuDemand } from '../load/slowness.ts';
import type { WaitingJob } from './waiting-jobs.ts';

/** A member that takes jobs, as known from gossip. */
export interface QueueTarget {
  readonly member: Handle;
  readonly demand: CpuDemand;
  /** The memory that new jobs may use. */
  readonly freeMB: number;
  /** See `FLAG.held`. */
  readonly isHeld: boolean;
}

/** Equally good CPUs of one member. */
export interface Step {
  readonly target: QueueTarget;
  /** The limits of a request for them and for the member's better CPUs. `after` is 0 for its best ones. */
  readonly upTo: number;
  readonly after: number;
}

/** Returns home and the known members that take guests. @param ownWork the demand that holds home's slots */
export function queueTargets(context: BalanceContext, ownWork: number): QueueTarget[] {
  const { view, settings, clock, backoff, self, isHeld } = context;
  const now = clock.now();
  const targets = [
    { member: self, demand: context.demandOf(ownWork), freeMB: context.freeMB() - settings.spareMB, isHeld },
  ];
  for (const at of view.sample.usedSlots) {
    const member = view.sample.memberAt(at, now, settings.maxAgeMs);
    if (member === undefined || !view.sample.isOpen(at) || !backoff.allows(member, now)) continue;
    targets.push({
      member,
      demand: view.sample.demandAt(at),
      freeMB: view.sample.get(at, FIELD.freeMB) - settings.spareMB,
      isHeld: (view.sample.get(at, FIELD.flags) & FLAG.held) !== 0,
    });
  }
  return targets;
}

/** Returns the CPUs of all targets from the best to the worst. Home's win unless others are clearly faster. */
export function stepsOf(context: BalanceContext, targets: readonly QueueTarget[]): Step[] {
  const { self, settings } = context;
  return targets
    .flatMap((target) => {
      const speed =
        target.demand.speed * (target.member === self ? settings.minGain : 1 / context.linkPenalty(target.member));
      return tiersOf(target.demand).map(({ upTo, worth }, i, tiers) => ({
        target,
        upTo,
        after: tiers[i - 1]?.upTo ?? 0,
        speed: speed * worth,
      }));
    })
    .toSorted((a, b) => b.speed - a.speed);
}

/** Returns the step for whatever a member has left, once all steps of {@link stepsOf} are used up. */
export function lastStepOf(target: QueueTarget): Step {
  return { target, upTo: OVERFILL, after: target.demand.cpus };
}

export function seemsFree({ target: { demand }, upTo }: Step): boolean {
  return freeSlotsIn({ work: demand.work, cpus: upTo }) > 0;
}

/** Returns whether the job may be on the member and finds its memory there. */
export function fits(job: WaitingJob, { member, freeMB }: QueueTarget): boolean {
  return job.memoryMB <= freeMB && job.mayBeOn(member);
}

/** Returns whether the CPUs that the job reserves, if any, are free there. */
export function hasCpusFor(job: WaitingJob, { demand }: QueueTarget): boolean {
  return job.cores === undefined || slotsFor(demand, sizeOf(job), demand.cpus) > 0;
}
