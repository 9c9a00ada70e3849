// The measures by which members are compared: capacity, load and slowness.
import { STANDARD_SPEED } from '../../../../common/model/cpu/speed.ts';
import { type Cpus, lastWorth, meanSpeed } from './cpu-tiers.ts';
import type { BalanceSettings } from '../settings.ts';

/** A member's CPUs and the demand on them. */
export interface CpuDemand extends Cpus {
  /** CPU demand; 100 is one CPU-bound process. */
  readonly work: number;
  /** The speed of one CPU while all are busy; 10 000 is the reference. */
  readonly speed: number;
}

/** Returns a member's computing power in reference CPUs. */
export function capacity({ cpus, speed }: Omit<CpuDemand, 'work'>): number {
  return (cpus * speed) / STANDARD_SPEED;
}

/** Returns the load as openMosix reports it: 100 is one CPU-bound process per CPU of standard speed. */
export function openMosixLoad(demand: CpuDemand): number {
  return demand.work / capacity(demand);
}

/**
 * Returns how slowly a CPU-bound job runs: 100 is a reference CPU to itself, 200 is half as fast. Unlike load, slowness
 * does not improve with more idle CPUs, because they make no job faster.
 * @param more further demand to count
 */
export function slowness(demand: CpuDemand, more = 0): number {
  const work = demand.work + more;
  return (Math.max(100, work / demand.cpus) * STANDARD_SPEED) / (demand.speed * meanSpeed(demand, work / 100));
}

/**
 * Returns the slowness of the member's last job, which has its worst busy CPU and is charged for slowing a sibling
 * thread down. It ranks the places for a job, and equals {@link slowness} if all CPUs are alike.
 */
export function lastSlowness(demand: CpuDemand, more = 0): number {
  const work = demand.work + more;
  const crowding = Math.max(100, work / demand.cpus) + (100 / lastWorth(demand, work / 100) - 100);
  return (crowding * STANDARD_SPEED) / demand.speed;
}

/**
 * Returns the measure for a migration. Between CPUs of their own, only the CPU that is freed and the one that is taken
 * matter. Jobs that share CPUs take turns on all of them, so the mean counts.
 */
export function measureFor(from: CpuDemand, to: CpuDemand, weight: number): typeof slowness {
  return hasOneTooMany(from, weight) || !hasIdleCpu(to, weight) ? slowness : lastSlowness;
}

/** The fraction of a job that is ignored in comparisons, because measurements are no more accurate. */
const ROUNDING = 0.25;
/** A CPU-bound job is measured at this demand or more. */
export const BUSY_CPU = 100 * (1 - ROUNDING);

/** Returns whether the CPUs would still be fully used without one job of this weight. */
export function hasOneTooMany({ work, cpus }: Omit<CpuDemand, 'speed'>, weight: number): boolean {
  return work - (1 - ROUNDING) * weight >= 100 * cpus;
}

/** Returns whether there is enough idle CPU, or nearly enough, for a job of this weight (100 is one CPU). */
export function hasIdleCpu({ work, cpus }: Omit<CpuDemand, 'speed'>, weight: number): boolean {
  return work + (1 - ROUNDING) * weight <= 100 * cpus;
}

/**
 * Returns whether a job of `weight` (100 is one CPU) would run clearly faster on the target. The job counts as heavier
 * there by `margin`, so that the next small change does not undo the gain. The margin does not apply when the job
 * leaves a shared CPU for an idle one: both sides gain, and the source stays too busy to attract it back.
 * @param from the source's demand with the job; `to` is the target's demand without it
 */
export function betterOff(
  from: CpuDemand,
  to: CpuDemand,
  weight: number,
  { margin, minGain }: Pick<BalanceSettings, 'margin' | 'minGain'>,
): boolean {
  const measure = measureFor(from, to, weight);
  const here = measure(from);
  if (measure(to, weight) * minGain > here) return false;
  if (hasOneTooMany(from, weight) && hasIdleCpu(to, weight)) return true;
  return measure(to, margin * weight) < here;
}
