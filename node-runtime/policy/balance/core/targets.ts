// Searches the known load entries for members that could take a job.
import { FIELD, type Handle } from '../../../common/model/member/load-message.ts';
import type { BalanceContext } from './balance-context.ts';
import { betterOff, lastSlowness, slowness, type CpuDemand } from './load/slowness.ts';

/** A member whose entry has this age counts as twice as slow. */
const STALENESS_MS = 10_000;

/** A member that may have spare capacity, according to gossip. */
export interface KnownCapacity {
  readonly member: Handle;
  readonly there: CpuDemand;
  readonly freeMB: number;
  readonly ageMs: number;
}

/** Returns the known members that may be asked and on which a job of this weight would be better off. */
export function knownCapacity(context: BalanceContext, from: CpuDemand, weight: number): KnownCapacity[] {
  const { view, settings, clock } = context;
  const now = clock.now();
  const here = lastSlowness(from);
  const found: KnownCapacity[] = [];
  for (const slot of view.sample.usedSlots) {
    const member = view.sample.memberAt(slot, now, settings.maxAgeMs);
    if (member === undefined || view.sample.slownessAt(slot) >= here || !view.sample.isOpen(slot)) continue;
    const there = view.sample.demandAt(slot);
    if (!betterOff(from, there, weight, settings) || !context.isWorthAsking(member)) continue;
    const freeMB = view.sample.get(slot, FIELD.freeMB) - settings.spareMB;
    found.push({ member, there, freeMB, ageMs: view.sample.ageAt(slot, now) });
  }
  return found;
}

/** Returns up to `limit` known members that fit the job and on which it would be better off, best first. */
export function bestKnown(
  context: BalanceContext,
  from: CpuDemand,
  job: { readonly weight: number; readonly memoryMB: number },
  limit: number,
  mayBeOn: (member: Handle) => boolean = () => true,
): Handle[] {
  // Old entries are less reliable. Ties are broken at random, or all senders would ask the same members.
  const agePenalty = (ageMs: number) => 1 + ageMs / STALENESS_MS + context.random() / 100;
  return knownCapacity(context, from, job.weight)
    .filter(({ member, freeMB }) => freeMB >= job.memoryMB && mayBeOn(member))
    .map(({ member, there, ageMs }) => {
      return { member, slow: lastSlowness(there, job.weight) * agePenalty(ageMs) * context.linkPenalty(member) };
    })
    .toSorted((a, b) => a.slow - b.slow)
    .slice(0, limit)
    .map(({ member }) => member);
}

/** Returns whether a known member is so much less loaded than this one that jobs should go there instead. */
export function knowsBetter(context: BalanceContext, own: CpuDemand, weight: number): boolean {
  const { view, settings, backoff, clock } = context;
  const now = clock.now();
  const here = slowness(own, weight);
  for (const slot of view.sample.usedSlots) {
    const member = view.sample.memberAt(slot, now, settings.maxAgeMs);
    if (member === undefined || view.sample.slownessAt(slot) >= here || !view.sample.isOpen(slot)) continue;
    const there = view.sample.demandAt(slot);
    if (slowness(there, weight) * settings.minGain >= here) continue;
    if (backoff.allows(member, now)) return true;
  }
  return false;
}
