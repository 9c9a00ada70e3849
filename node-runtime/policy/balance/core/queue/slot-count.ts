// Counts the queued jobs that fit on a member. A slot is held by measured demand rather than by a job.
import type { SlotSize } from '../../../../common/model/member/load-message.ts';
import type { CpuDemand } from '../load/slowness.ts';

type Demand = Pick<CpuDemand, 'work' | 'cpus'>;

/** The demand of a job about which nothing is known. */
export const ONE_CPU = 100;
/** A CPU is free if at most this much of it is in demand, so that the agent's own work does not take a slot. */
const FREE_UP_TO = 50;
/** The share of its CPUs at which a member is too busy for another multi-threaded job. */
const FULL = 0.95;
/** As the limit of a request, this allows the last multi-threaded job to want more CPUs than are left. */
export const OVERFILL = 0xffff;

/** Returns how many jobs of this weight fit on the CPUs. */
export function freeSlotsIn({ work, cpus }: Demand, weight = ONE_CPU): number {
  return Math.max(0, Math.floor((100 * cpus - work + FREE_UP_TO) / weight));
}

/** Returns the demand with which a job counts on a member. */
export function weightOn({ cpus }: Pick<Demand, 'cpus'>, { weight }: SlotSize): number {
  return Math.min(weight, 100 * cpus);
}

/**
 * Returns how many jobs of this size a member takes.
 * @param upTo the number of CPUs that may be busy afterwards. A wider job needs an idle member.
 */
export function slotsFor(member: Demand, size: SlotSize, upTo: number): number {
  const { work, cpus } = member;
  const weight = weightOn(member, size);
  const whole = freeSlotsIn({ work, cpus: Math.max(weight / 100, Math.min(upTo, cpus)) }, weight);
  if (upTo !== OVERFILL || size.isReserved || weight <= ONE_CPU) return whole;
  // One job that uses 1.7 of 2 CPUs would leave the rest idle for good.
  return Math.max(whole, Math.ceil((FULL * 100 * cpus - work) / weight));
}
