import type { BalanceSettings } from './settings.ts';
import { hasIdleCpu, slowness, type CpuDemand } from './slowness.ts';

/** What a move costs the job that moves, and the jobs at both ends of it. */
export interface MoveCost {
  /** Seconds without the transfer: freeze, restore, questions (measured: the last moves of this member). */
  readonly fixedS: number;
  /** What the way between the two carries, MB/s. */
  readonly linkMBs: number;
  /** CPU time that both ends spend on it together, in seconds of the reference CPU. */
  readonly cpuS: number;
}

/** Seconds a move takes, in which the job does not get on. */
export function moveSeconds(memoryMB: number, { fixedS, linkMBs }: Omit<MoveCost, 'cpuS'>): number {
  return fixedS + memoryMB / linkMBs;
}

/**
 * Does a move pay? A job that has lived for so long is expected to live as long again (Harchol-Balter and Downey 1996); in that time
 * it must get further there, the move included, than here. From one busy CPU to another a move gets no more work done, it only shares it
 * out better: then the job must also gain as much as the move takes from all others.
 * @param from with the job, `to` without it.
 */
export function movePays(
  from: CpuDemand,
  to: CpuDemand,
  job: { readonly weight: number; readonly ageS: number; readonly moveS: number; readonly cpuS: number },
  { minHorizonS }: Pick<BalanceSettings, 'minHorizonS'>,
): boolean {
  const horizon = Math.max(minHorizonS, job.ageS);
  const here = 100 / slowness(from.work, from.cpus, from.speed);
  const there = 100 / slowness(to.work + job.weight, to.cpus, to.speed);
  const gainedS = (((horizon - job.moveS) * there - horizon * here) * job.weight) / 100;
  return gainedS > (hasIdleCpu(to, 100) ? 0 : job.cpuS);
}

/** How many more moves may begin: bounded in number and in the time all their images together take the link. */
export function freeSlots(
  jobs: number,
  flying: { readonly count: number; readonly memoryMB: number },
  linkMBs: number,
  settings: BalanceSettings,
): number {
  if (flying.memoryMB >= linkMBs * settings.maxTransferS) return 0;
  const share = Math.floor(jobs * settings.outgoingShare);
  return Math.max(0, Math.min(settings.maxOutgoing, Math.max(settings.outgoing, share)) - flying.count);
}
