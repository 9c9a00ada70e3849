// Decides whether a migration is worth its cost, and how many may run at once.
import type { BalanceSettings } from '../settings.ts';
import { hasIdleCpu, measureFor, type CpuDemand } from '../load/slowness.ts';

/** The cost of a migration to the migrating job and to the other jobs at both ends. */
export interface MoveCost {
  /** Seconds spent on requests, freezing and restoring, as measured in this member's recent migrations. */
  readonly fixedS: number;
  /** The throughput between the two members in MB/s. */
  readonly linkMBs: number;
  /** The CPU time that both ends spend together, in seconds of the reference CPU. */
  readonly cpuS: number;
  /** The share of the transfer time in which recent jobs kept running, thanks to pre-copy. The default is 0. */
  readonly runningShare?: number;
}

/** Returns the duration of a migration in seconds. */
export function moveSeconds(memoryMB: number, { fixedS, linkMBs }: Omit<MoveCost, 'cpuS'>): number {
  return fixedS + memoryMB / linkMBs;
}

/** Returns for how many seconds of a migration the job still makes progress on its source. Sending takes one CPU. */
export function runningSeconds(memoryMB: number, { linkMBs, runningShare = 0 }: MoveCost, cpus: number): number {
  return (runningShare * (memoryMB / linkMBs) * Math.max(0, cpus - 1)) / Math.max(1, cpus);
}

/** A job and what its migration would cost. */
interface MovingJob {
  readonly weight: number;
  readonly leftS: number;
  readonly moveS: number;
  /** The part of `moveS` in which it keeps running. */
  readonly runningS?: number;
  readonly cpuS: number;
}

/**
 * Returns whether a migration pays off. In its expected remaining life (`leftS`) the job must make more progress at the
 * target, including the migration, than here. A migration between two busy CPUs adds no throughput, so the job must
 * then also gain the CPU time that the others lose.
 * @param from the source's demand with the job; `to` is the target's demand without it
 */
export function movePays(from: CpuDemand, to: CpuDemand, job: MovingJob): boolean {
  const measure = measureFor(from, to, job.weight);
  const here = 100 / measure(from);
  const there = 100 / measure(to, job.weight);
  // A job that ends during the pre-copy gains nothing.
  if (job.leftS <= job.moveS) return false;
  const gainedS = (((job.leftS - job.moveS) * there - (job.leftS - (job.runningS ?? 0)) * here) * job.weight) / 100;
  return gainedS > (hasIdleCpu(to, 100) ? 0 : job.cpuS);
}

/** Returns how many more migrations may begin. Both their number and their total transfer time are limited. */
export function freeSlots(
  jobs: number,
  inFlight: { readonly count: number; readonly memoryMB: number },
  linkMBs: number,
  settings: BalanceSettings,
): number {
  if (inFlight.memoryMB >= linkMBs * settings.maxTransferS) return 0;
  const share = Math.floor(jobs * settings.outgoingShare);
  return Math.max(0, Math.min(settings.maxOutgoing, Math.max(settings.outgoing, share)) - inFlight.count);
}
