import { STANDARD_SPEED } from '../../model/speed.ts';
import type { BalanceSettings } from './settings.ts';

/** What a member can do and what is wanted of it. */
export interface CpuDemand {
  /** CPU wanted: 100 = one CPU-bound process. */
  readonly work: number;
  readonly cpus: number;
  /** Of one CPU; 10 000 = the reference. */
  readonly speed: number;
}

/** CPUs of the reference that a member is worth. */
export function capacity({ cpus, speed }: Omit<CpuDemand, 'work'>): number {
  return (cpus * speed) / STANDARD_SPEED;
}

/** Load as openMosix tells it: 100 = one CPU-bound process per CPU of standard speed. */
export function openMosixLoad(strain: CpuDemand): number {
  return strain.work / capacity(strain);
}

/**
 * How slow a CPU-bound job goes there: 100 = as if it had a reference CPU to itself, 200 = half as fast. A member with idle CPUs is
 * no faster for having more of them: that is where this differs from load.
 */
export function slowness(work: number, cpus: number, speed: number): number {
  return (Math.max(100, work / cpus) * STANDARD_SPEED) / speed;
}

/** Part of a job by which a CPU may be idle or wanted less than wholly: what is measured is no better. */
const ROUNDING = 0.25;

/** Is at least one job of that weight more there than there are CPUs for, this one included? */
export function hasOneTooMany({ work, cpus }: Omit<CpuDemand, 'speed'>, weight: number): boolean {
  return work - (1 - ROUNDING) * weight >= 100 * cpus;
}

/** Is there idle CPU for a job of that weight (100 = one CPU), or nearly? */
export function hasIdleCpu({ work, cpus }: Omit<CpuDemand, 'speed'>, weight: number): boolean {
  return work + (1 - ROUNDING) * weight <= 100 * cpus;
}

/**
 * Is a job of `weight` (100 = one CPU) better off there? It must gain something to speak of. And it counts for more at the target than
 * it is (the margin), so that what was gained is not lost again with the next small change; but not where it leaves a CPU that others
 * keep busy for one that is idle: there both gain, and what it left is no better when it is gone.
 * @param from with the job, `to` without it.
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
