// The entry point of the balancing algorithm: dispatches ticks, datagrams and job events to its parts.
import { FIELD, type Handle, isSlot, type LoadMessage, OFFER } from '../../../common/model/member/load-message.ts';
import { LoadProber } from './load-prober.ts';
import { BalanceContext, type BalancerDeps, takesOnlyOwn } from './balance-context.ts';
import { demandIn } from './load/load-entry.ts';
import type { JobFacts } from './offload/job-choice.ts';
import type { Knobs } from './knobs.ts';
import { Offloader } from './offload/offloader.ts';
import { SlotQueue } from './queue/slot-queue.ts';
import { Slots } from './queue/slots.ts';
import { type NewJob, type StartPlace, Starter } from './queue/starter.ts';
import { CPU_BOUND, Admission } from './admission.ts';
import type { Slot, WaitingJob } from './queue/waiting-jobs.ts';

/**
 * The balancer of one member: load gossip, the queue and placement of new jobs, and migration by probe and reserve.
 * There is no master; each member decides from its own measurements and from gossip. The clock, the randomness and the
 * member are passed in, so the simulator runs this same class.
 */
export class Balancer implements Disposable {
  readonly #context: BalanceContext;
  readonly #prober: LoadProber;
  readonly #offloader: Offloader;
  readonly #admission: Admission;
  readonly #starter: Starter;
  readonly #slots: Slots;
  readonly #queue: SlotQueue;
  #hasNotified = false;
  #periodsRested = 0;
  /** This member's flags in its last entry, and when it last had work or other flags. */
  #flags = 0;
  #activeMs: number;

  constructor(deps: BalancerDeps) {
    this.#context = new BalanceContext(deps);
    this.#activeMs = deps.clock.now();
    this.#prober = new LoadProber(this.#context);
    this.#offloader = new Offloader(this.#context, this.#prober);
    this.#slots = new Slots(this.#context);
    this.#queue = new SlotQueue(this.#context, this.#slots);
    this.#admission = new Admission(this.#context, () => this.#slots.wanted || !this.#queue.isEmpty);
    this.#starter = new Starter(this.#context, this.#prober);
  }

  /** Runs once per period: measures the load, gossips to one member, fills free slots, and balances the rest. */
  tick(): void {
    const { host, meter } = this.#context;
    this.#hasNotified = false;
    this.#context.nextVersion();
    meter.update(host.work());
    this.#admission.expire();
    if (this.#rests()) return;
    this.#gossip();
    this.#fillSlots();
    this.#offloader.consider();
    this.#admission.offer();
  }

  unclaimedSlots(): number {
    return this.#context.reservations.unclaimedSlots;
  }

  /** Whether no member has had work for a while. */
  get isIdle(): boolean {
    const { clock, view, settings } = this.#context;
    return clock.now() - Math.max(this.#activeMs, view.newsMs) > settings.maxAgeMs;
  }

  /** Whether the next tick gossips even if the cluster is idle. */
  get gossipsNext(): boolean {
    return this.#periodsRested === this.#context.settings.restPeriods - 1;
  }

  /** Handles a datagram from another member. */
  receive(from: Handle, message: LoadMessage): void {
    const { host, view, clock, reservations, knobs } = this.#context;
    const gossip = message.kind === 'push' || message.kind === 'pull';
    if (knobs.quiet && gossip) return;
    if (!knobs.quiet) view.merge(message.entries, clock.now(), (member) => host.isMember(member));
    switch (message.kind) {
      case 'push':
        return void this.#context.send(from, {
          kind: 'pull',
          entries: view.gossipEntries(this.#context.entry(), clock.now(), message.entries),
        });
      case 'pull':
        return;
      case 'ask':
        return this.#admission.handleRequest(from, message);
      case 'queue':
        return this.#slots.handleRequest(from, message);
      case 'grant':
        if (isSlot(message.seq)) return this.#queue.granted(from, message);
        return message.seq < OFFER ? this.#prober.granted(from, message) : this.#offered(from, message);
      case 'release':
        reservations.release(from, message.seq, message.jobs);
        if (message.seq >= OFFER) return this.#admission.declined(from);
        if (!isSlot(message.seq)) return this.#fillSlots();
        this.#slots.forget(from);
        return this.emptier();
    }
  }

  /** Queues a new job of this home until a slot is free. Disposing the result withdraws it. */
  enqueue(job: WaitingJob): Disposable {
    return this.#queue.add(job);
  }

  /** Returns a slot on which no job will start. */
  releaseSlot(slot: Slot): void {
    this.#queue.release(slot);
    this.#fillSlots();
  }

  /** Chooses the member for a new job of this home that starts without waiting for a slot. */
  place(job: NewJob, done: (place: StartPlace) => void): void {
    this.#starter.place(job, done);
  }

  /**
   * Claims a reservation for a job that starts migrating here.
   * @returns a function to call once the job has arrived or failed to, or undefined if there is no such reservation
   */
  arriving(from: Handle, seq: number): (() => void) | undefined {
    const { reservations } = this.#context;
    const reservation = reservations.claim(from, seq);
    return reservation && (() => reservations.finishArrival(reservation.weight, reservation.memoryMB));
  }

  /** Handles a command of `plumpos sh` that has arrived, beside which another job may fit. */
  shellArrived(): void {
    this.#fillSlots();
  }

  /** Records the run time of a job that has ended here. */
  finished(job: JobFacts): void {
    this.#context.runTimes.ended(job, this.#context.clock.now());
  }

  /**
   * Handles a job that ended or left. Its slot goes to a queued job. A member that stays idle advertises that, but only
   * once per period, because with short jobs the datagrams would cost as much as the starts.
   */
  emptier(): void {
    this.#fillSlots();
    if (this.#hasNotified) return;
    if (this.#context.promised().work < CPU_BOUND) {
      this.#hasNotified = true;
      this.#context.nextVersion();
      for (let i = 0; i < IDLE_NOTIFICATIONS; i++) this.#gossip();
    }
    this.#admission.offer();
  }

  /** Records the result of a migration to `to`. A target that granted capacity and then failed is put in backoff. */
  moveEnded(to: Handle, done: boolean): void {
    this.#context.backoff.ended(to, done, this.#context.clock.now());
    this.#offloader.consider();
  }

  /**
   * Records a migration to `to` that did not happen through no fault of the target.
   * @param seq the reservation to release, if the job's home refused before the migration began
   */
  moveRefused(to: Handle, seq?: number): void {
    if (seq !== undefined) this.#prober.release(to, seq, 1);
    this.#offloader.stayed();
  }

  /** Records the result of starting a job of this home on a member that had reserved capacity for it. */
  startEnded(at: Handle, done: boolean): void {
    this.#context.backoff.ended(at, done, this.#context.clock.now());
  }

  /** Records that a member starved a job of this home, which puts it in a long backoff. */
  starved(by: Handle): void {
    this.#context.backoff.failed(by, this.#context.clock.now(), STARVATION_PENALTY);
  }

  /** Returns whether jobs of this home may migrate to that member. The home approves each migration. */
  allows(member: Handle): boolean {
    return this.#context.backoff.allows(member, this.#context.clock.now());
  }

  /** Returns a member's load entry, or undefined if no recent one is known. This member's own is always current. */
  entryOf(member: Handle): Int32Array | undefined {
    const { self, view, clock } = this.#context;
    return member === self ? this.#context.entry() : view.entryOf(member, clock.now());
  }

  /** Forgets a member that died or left. */
  gone(member: Handle): void {
    this.#context.view.forget(member);
    this.#context.reservations.forget(member);
    this.#context.backoff.forget(member);
    this.#offloader.forget(member);
    this.#slots.forget(member);
    this.#queue.forget(member);
  }

  setKnobs(knobs: Knobs): void {
    this.#context.knobs = knobs;
  }

  /** While set, all jobs leave and none are accepted. Used for `expel` and before the member leaves the cluster. */
  setLeaving(leaving: boolean): void {
    this.#context.leaving = leaving;
    if (leaving) this.#offloader.consider();
  }

  [Symbol.dispose](): void {
    this.#prober[Symbol.dispose]();
    this.#offloader[Symbol.dispose]();
    this.#queue[Symbol.dispose]();
  }

  /** Returns whether to skip this period. While no member has had work for a while, nobody needs fresh loads. */
  #rests(): boolean {
    const { host, clock, settings, reservations } = this.#context;
    if (settings.restPeriods === 1) return false;
    const entry = this.#context.entry();
    const hasJobs = host.jobCount() > 0 || reservations.jobs > 0 || !this.#queue.isEmpty || this.#slots.wanted;
    if (hasJobs || entry[FIELD.work] !== 0 || entry[FIELD.flags] !== this.#flags) this.#activeMs = clock.now();
    this.#flags = entry[FIELD.flags] as number;
    this.#periodsRested = this.isIdle ? (this.#periodsRested + 1) % settings.restPeriods : 0;
    return this.#periodsRested > 0;
  }

  /** This home's own jobs get its free slots before those of other homes do. */
  #fillSlots(): void {
    this.#queue.dispatch();
    this.#slots.serve();
  }

  /** Pushes the known load entries to one random member. */
  #gossip(): void {
    const { host, view, clock, knobs } = this.#context;
    const to = host.randomMember();
    if (to === undefined || knobs.quiet) return;
    this.#context.send(to, { kind: 'push', entries: view.gossipEntries(this.#context.entry(), clock.now()) });
  }

  #offered(from: Handle, message: LoadMessage & { kind: 'grant' }): void {
    const { clock, settings, backoff } = this.#context;
    const { seq, jobs } = message;
    if (!backoff.allows(from, clock.now())) return this.#prober.release(from, seq, jobs);
    const until = clock.now() + settings.reserveMs * 0.8;
    const there = { ...demandIn(message.entries), work: message.promised };
    const limits = { weight: CPU_BOUND, memoryMB: settings.offeredMB, ownOnly: takesOnlyOwn(message.entries) };
    this.#offloader.offered({ member: from, seq, jobs, ...limits, until, there });
  }
}

/** The number of members that are notified at once when this member becomes idle. */
const IDLE_NOTIFICATIONS = 2;
/** Starving a job counts as this many refusals. */
const STARVATION_PENALTY = 8;
