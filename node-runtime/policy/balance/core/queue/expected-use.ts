// Decides what a job that has just started counts as, when earlier jobs of its batch have shown what it will use.
import type { JobTraits } from '../../../../common/model/job/job-spec.ts';
import { ONE_CPU } from './slot-count.ts';
import { weightOf } from './slot-sizes.ts';

/** A program starts its threads within this time, and has allocated most of its memory within the second one. */
const THREADS_MS = 3000;
const MEMORY_MS = 30_000;

/** Returns the demand of a young multi-threaded job, or undefined if its measurements count. */
export function expectedDemand({ expected }: JobTraits, ageMs: number, cpus: number): number | undefined {
  const weight = Math.min(100 * cpus, weightOf({ cpuPercent: expected?.cpuPercent }));
  return ageMs < THREADS_MS && weight > ONE_CPU ? weight : undefined;
}

/** Returns the memory in MB that a young job is still expected to allocate. */
export function expectedGrowthMB({ expected }: JobTraits, ageMs: number, usedMB: number): number {
  return ageMs < MEMORY_MS ? Math.max(0, (expected?.memoryBytes ?? 0) / 2 ** 20 - usedMB) : 0;
}
