import type { AskReason } from '../../model/load-message.ts';
import type { BalanceContext } from './balance-context.ts';
import { type JobFacts, MIN_WEIGHT, mayLeave } from './job-choice.ts';
import { movePays, moveSeconds } from './move-cost.ts';
import { betterOff, type CpuDemand } from './slowness.ts';
import { type KnownCapacity, knownCapacity } from './targets.ts';

/**
 * Jobs that may leave now. One that nobody with room could take, as far as is known, would only keep the others from leaving: it is
 * too heavy or too large for all of them, or must not be there. Those are left out, unless there are no others. One that has
 * room and for which the move does not pay yet is left out in any case: nobody is asked for room that would not be used.
 */
export function* movableJobs(context: BalanceContext, reason: AskReason): Iterable<JobFacts> {
  const { host, knobs, self, leaving, clock, settings } = context;
  const now = clock.now();
  const from = demandFor(context, reason);
  const rooms = knownCapacity(context, from, MIN_WEIGHT);
  const unfit: JobFacts[] = [];
  let fits = false;
  for (const job of host.jobs()) {
    if ((!leaving && knobs.lstay && job.home === self) || !mayLeave(job, reason, now, settings)) continue;
    const takes = ({ member, there, freeMB }: KnownCapacity) =>
      job.needMB <= freeMB &&
      job.mayBeOn?.(member) !== false &&
      (reason !== 'load' || betterOff(from, there, job.weight, settings));
    const isWorth = (room: KnownCapacity) => takes(room) && (reason !== 'load' || pays(context, job, from, room.there));
    if (rooms.length === 0 || rooms.some(isWorth)) {
      fits = true;
      yield job;
    } else if (!rooms.some(takes)) unfit.push(job);
  }
  if (!fits) yield* unfit;
}

/** This member, as those that are asked are to be better: any is for who cannot stay. */
export function demandFor(context: BalanceContext, reason: AskReason): CpuDemand {
  const own = context.measured();
  return reason === 'load' ? own : { ...own, work: Math.max(own.work, 1e6) };
}

/** Would the job get further there, the move included? */
export function gains(context: BalanceContext, job: JobFacts, from: CpuDemand, there: CpuDemand): boolean {
  return betterOff(from, there, job.weight, context.settings) && pays(context, job, from, there);
}

function pays({ clock, host, settings }: BalanceContext, job: JobFacts, from: CpuDemand, there: CpuDemand): boolean {
  const cost = host.moveCost();
  const ageS = (clock.now() - job.startedMs) / 1000;
  const moveS = moveSeconds(job.memoryMB, cost);
  return movePays(from, there, { weight: job.weight, ageS, moveS, cpuS: cost.cpuS }, settings);
}
