// Filters a member's jobs down to those for which a migration is possible and worthwhile.
import type { AskReason } from '../../../../common/model/member/load-message.ts';
import { STANDARD_SPEED } from '../../../../common/model/cpu/speed.ts';
import type { BalanceContext } from '../balance-context.ts';
import { type JobFacts, MIN_WEIGHT, mayLeave } from './job-choice.ts';
import { movePays, moveSeconds, runningSeconds } from './move-cost.ts';
import { freeSlotsIn } from '../queue/slot-count.ts';
import { betterOff, hasOneTooMany, type CpuDemand } from '../load/slowness.ts';
import { type KnownCapacity, knownCapacity } from '../targets.ts';

/** The duration of a first migration on a busy member, in seconds of the reference CPU. */
const CAUTIOUS_CPU_S = 0.5;

/**
 * Yields the jobs that may leave now. A job that no known member could take (too heavy, too large or masked) would
 * only hold up the others, so it is yielded only if there are no others. A job that fits somewhere but whose migration
 * does not pay off yet is never yielded, so that no capacity is reserved in vain.
 */
export function* movableJobs(context: BalanceContext, reason: AskReason): Iterable<JobFacts> {
  const { host, knobs, self, leaving, clock, settings } = context;
  const now = clock.now();
  const from = demandFor(context, reason);
  const targets = knownCapacity(context, from, MIN_WEIGHT);
  const unfit: JobFacts[] = [];
  let fits = false;
  for (const job of host.jobs()) {
    if ((!leaving && knobs.lstay && job.home === self) || !mayLeave(job, reason, now, settings)) continue;
    const takes = ({ member, there, freeMB }: KnownCapacity) =>
      job.needMB <= freeMB &&
      job.mayBeOn?.(member) !== false &&
      (reason !== 'load' || (keepsReservation(job, there) && betterOff(from, there, job.weight, settings)));
    const isWorthwhile = (target: KnownCapacity) =>
      takes(target) && (reason !== 'load' || pays(context, job, from, target));
    if (targets.length === 0 || targets.some(isWorthwhile)) {
      fits = true;
      yield job;
    } else if (!targets.some(takes)) unfit.push(job);
  }
  if (!fits) yield* unfit;
}

/** Returns the demand that targets are compared with. For an urgent reason it is so high that any target is better. */
export function demandFor(context: BalanceContext, reason: AskReason): CpuDemand {
  const own = context.measured();
  return reason === 'load' ? own : { ...own, work: Math.max(own.work, 1e6) };
}

type Target = Pick<KnownCapacity, 'member' | 'there'>;

/** Returns whether the job would make more progress on the target, including the cost of the migration. */
export function gains(context: BalanceContext, job: JobFacts, from: CpuDemand, target: Target): boolean {
  if (!keepsReservation(job, target.there)) return false;
  return betterOff(from, target.there, job.weight, context.settings) && pays(context, job, from, target);
}

function keepsReservation({ reservedCpus }: JobFacts, there: CpuDemand): boolean {
  return reservedCpus === undefined || freeSlotsIn(there) >= reservedCpus;
}

function pays(context: BalanceContext, job: JobFacts, from: CpuDemand, { member, there }: Target): boolean {
  const usual = context.host.moveCost();
  const slowMBs = context.host.slowLinkMBs?.(member);
  const cost = slowMBs === undefined ? usual : { ...usual, linkMBs: Math.min(usual.linkMBs, slowMBs) };
  // Moving a job that has a CPU to itself speeds up no other job, so assume a slow migration.
  const cautiousS = hasOneTooMany(from, job.weight) ? 0 : (CAUTIOUS_CPU_S * STANDARD_SPEED) / from.speed;
  const moveS = moveSeconds(job.memoryMB, { ...cost, fixedS: Math.max(cost.fixedS, cautiousS) });
  const runningS = runningSeconds(job.memoryMB, cost, from.cpus);
  const leftS = secondsLeft(context, job, from);
  return movePays(from, there, { weight: job.weight, leftS, moveS, runningS, cpuS: cost.cpuS });
}

/**
 * A job is expected to live as long again as it has lived (Harchol-Balter and Downey 1996). If it shares its CPU, even
 * a young job is worth moving, because the other jobs gain too. If not, its predecessors are the better guide.
 */
function secondsLeft({ clock, settings, runTimes }: BalanceContext, job: JobFacts, from: CpuDemand): number {
  const now = clock.now();
  const ageS = (now - job.startedMs) / 1000;
  if (hasOneTooMany(from, job.weight)) return Math.max(settings.minHorizonS, ageS);
  return runTimes.secondsLeft(job, now) ?? ageS;
}
