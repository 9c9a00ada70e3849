// The measures by which members are compared: capacity, load and slowness.
import { STANDARD_SPEED } from '../../model/speed.ts';
import type { BalanceSettings } from './settings.ts';

/** A member's CPUs and the demand on them. */
export interface CpuDemand {
  /** CPU demand; 100 is one CPU-bound process. */
  readonly work: number;
  readonly cpus: number;
  /** The speed of one CPU; 10 000 is the reference. */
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
 */
export function slowness(work: number, cpus: number, speed: number): number {
  return (Math.max(100, work / cpus) * STANDARD_SPEED) / speed;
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
  const here = slowness(from.work, from.cpus, from.speed);
  if (slowness(to.work + weight, to.cpus, to.speed) * minGain > here) return false;
  if (hasOneTooMany(from, weight) && hasIdleCpu(to, weight)) return true;
  return slowness(to.work + margin * weight, to.cpus, to.speed) < here;
}
