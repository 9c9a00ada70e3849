// The target's side of probe and reserve: answers requests for capacity and offers capacity to overloaded members.
import { type Handle, isSlot, type LoadMessage, OFFER } from '../../../common/model/member/load-message.ts';
import type { BalanceContext } from './balance-context.ts';
import { demandIn } from './load/load-entry.ts';
import type { ClusterEstimate } from './load/cluster-estimate.ts';
import { admissibleJobs } from './capacity.ts';
import { BUSY_CPU, betterOff, capacity, hasOneTooMany, slowness, type CpuDemand } from './load/slowness.ts';
import { knowsBetter } from './targets.ts';

/** The weight of a CPU-bound job. Offers are made for jobs of this weight. */
export const CPU_BOUND = 100;
/** A member that had no job for an offer gets no further offer for this long. */
const DECLINED_MS = 1000;
/** The minimum time between two offers, unless the first is declined. */
const OFFER_RETRY_MS = 500;

/** An overloaded member, as known from gossip. */
interface Crowded {
  readonly member: Handle;
  readonly demand: CpuDemand;
}

/** Decides how many jobs of other members this member accepts, and reserves capacity for them. */
export class Admission {
  readonly #context: BalanceContext;
  readonly #hasQueue: () => boolean;
  #offerSeq = OFFER;
  #offeredMs = Number.NEGATIVE_INFINITY;

  /** @param hasQueue returns whether queued jobs of any home wait for this member's slots */
  constructor(context: BalanceContext, hasQueue: () => boolean) {
    this.#context = context;
    this.#hasQueue = hasQueue;
  }

  /** Reserves as much of the requested capacity as possible and replies. A refusal is a grant of zero jobs. */
  handleRequest(from: Handle, message: LoadMessage & { kind: 'ask' }): void {
    const { reservations, settings, clock } = this.#context;
    const { seq, weight, memoryMB } = message;
    const there = demandIn(message.entries);
    const closed = this.#context.closedTo(from, message.reason);
    const jobs = closed ? 0 : this.#admissible({ ...message, offered: false, from: there });
    if (jobs > 0) reservations.hold(from, seq, jobs, weight, memoryMB, clock.now() + settings.reserveMs);
    const sent = this.#context.send(from, this.#grant(seq, jobs, weight));
    if (!sent && jobs > 0) reservations.release(from, seq, jobs);
  }

  /** Drops expired reservations. A member that left a grant unused is penalized, unless it was an offer or a slot. */
  expire(): void {
    const { reservations, backoff, refused, clock } = this.#context;
    const now = clock.now();
    for (const { from, seq } of reservations.expire(now))
      if (seq >= OFFER) refused.set(from, now + DECLINED_MS);
      else if (!isSlot(seq)) backoff.failed(from, now);
  }

  /** Offers capacity to one overloaded member, if this member has any to spare. */
  offer(): void {
    const { clock, host, knobs, random, settings } = this.#context;
    const now = clock.now();
    if (this.#context.leaving || knobs.quiet || host.shortMB() > 0 || host.members() < 2) return;
    if (now - this.#offeredMs < OFFER_RETRY_MS || host.unbalanced?.().has(this.#context.self) === true) return;
    const own = this.#context.promised();
    const estimate = this.#context.estimate();
    const crowded = this.#chooseCrowded(own, estimate);
    if (crowded === undefined) return;
    const { seekers, excess, mean } = estimate;
    // Together, the members below the mean should make only as many offers as the overloaded members can use. Each
    // overloaded member gets a part of them that is proportional to its excess work.
    const above = Math.max(100, crowded.demand.work - mean * capacity(crowded.demand));
    const part = Math.min(1, above / Math.max(100, excess));
    if (random() * part * Math.max(1, seekers) > settings.offersPerSecond) return;
    this.#offeredMs = now;
    const jobs = this.#admissible({
      reason: 'load',
      jobs: settings.maxIncoming,
      weight: CPU_BOUND,
      memoryMB: settings.offeredMB,
      mean,
      offered: true,
      from: crowded.demand,
    });
    if (jobs > 0) this.#makeOffer(crowded.member, jobs);
  }

  /** Handles a declined offer. If a CPU is idle here, another overloaded member gets an offer at once. */
  declined(from: Handle): void {
    const { refused, clock, host } = this.#context;
    refused.set(from, clock.now() + DECLINED_MS);
    if (this.#context.promised().work > 100 * host.cpus() - CPU_BOUND) return;
    this.#offeredMs = Number.NEGATIVE_INFINITY;
    this.offer();
  }

  #makeOffer(member: Handle, jobs: number): void {
    const { reservations, settings, clock } = this.#context;
    const seq = (this.#offerSeq = this.#offerSeq >= 0xffff_ffff ? OFFER : this.#offerSeq + 1);
    reservations.hold(member, seq, jobs, CPU_BOUND, settings.offeredMB, clock.now() + settings.reserveMs);
    if (!this.#context.send(member, this.#grant(seq, jobs, CPU_BOUND))) reservations.release(member, seq, jobs);
  }

  #admissible(request: Parameters<typeof admissibleJobs>[0]): number {
    const context = this.#context;
    const own = context.promised();
    // While jobs are queued, every CPU stays busy anyway. A migration then helps only a job that has to share one.
    const isForLoad = request.reason === 'load' || request.reason === 'stuck';
    if (isForLoad && !hasOneTooMany(request.from, request.weight) && this.#hasQueue()) return 0;
    const there = {
      own,
      freeMB: context.freeMB(),
      incoming: context.reservations.jobs,
      estimate: context.estimate(),
      betterKnown: request.reason === 'load' && !request.offered && knowsBetter(context, own, request.weight),
    };
    // A request for memory gets here at the load limit only if it rescues a job of this home.
    const room = Math.max(context.guestRoom(request.weight), request.reason === 'memory' ? 1 : 0);
    const isOptional = isForLoad || request.reason === 'start';
    const unreserved = isOptional ? context.unreservedRoom(request.weight) : room;
    return Math.min(room, unreserved, admissibleJobs(request, there, context.settings));
  }

  /**
   * Picks a member whose jobs would be better off here. One whose jobs share CPUs is drawn at random, weighted by its
   * excess work. Otherwise it is the slowest one, because its job is likely to be the last of a batch to end.
   */
  #chooseCrowded(own: CpuDemand, { mean, scale }: ClusterEstimate): Crowded | undefined {
    const { view, settings, random, knobs, host } = this.#context;
    const now = this.#context.clock.now();
    const minSlowness = settings.minGain * slowness(own, CPU_BOUND);
    let chosen: Crowded | undefined;
    let slowest: Crowded | undefined;
    let totalExcess = 0;
    for (const table of [view.crowded, view.sample])
      for (const slot of table.usedSlots) {
        if (table.slownessAt(slot) < minSlowness) continue;
        const member = table.memberAt(slot, now, settings.maxAgeMs);
        if (member === undefined || !this.#context.isWorthAsking(member)) continue;
        if (knobs.block && host.hasOwnAt?.(member) !== true) continue;
        // An entry of the crowded table represents one member, and an entry of the sample represents many.
        if (table === view.sample && view.crowded.slotOf(member) >= 0) continue;
        const demand = table.demandAt(slot);
        if (demand.work < BUSY_CPU || !betterOff(demand, own, CPU_BOUND, settings)) continue;
        if (!hasOneTooMany(demand, CPU_BOUND)) {
          if (slowest === undefined || demand.speed < slowest.demand.speed) slowest = { member, demand };
          continue;
        }
        const above = Math.max(100, demand.work - mean * capacity(demand)) * (table === view.sample ? scale : 1);
        totalExcess += above;
        if (random() * totalExcess < above) chosen = { member, demand };
      }
    return chosen ?? slowest;
  }

  #grant(seq: number, jobs: number, weight: number): LoadMessage {
    const promised = Math.round(Math.max(0, this.#context.promised().work - jobs * weight));
    return { kind: 'grant', seq, jobs, promised, entries: this.#context.entry() };
  }
}
