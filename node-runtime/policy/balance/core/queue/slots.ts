// The host's side of the queue: counts this member's free slots and grants them to the homes that wait for one.
import type { Handle, LoadMessage, SlotSize } from '../../../../common/model/member/load-message.ts';
import type { BalanceContext } from '../balance-context.ts';
import { freeSlotsIn, ONE_CPU, OVERFILL, slotsFor, weightOn } from './slot-count.ts';

/** Nothing is known of the memory that such commands need, so this much must be free for each. */
const SECOND_SLOT_MB = 256;

/** A request for slots. The fields are those of the message `queue`. */
export interface SlotOrder extends SlotSize {
  readonly seq: number;
  readonly jobs: number;
  readonly upTo: number;
}

/** A home's request for slots that could not be granted yet. */
interface StandingRequest extends SlotOrder {
  jobs: number;
  readonly until: number;
}

/**
 * Each member grants its slots by its own count, so several homes need no coordinator. A request that cannot be granted
 * stands until a slot becomes free, which then costs a single datagram. Homes are served in turn.
 */
export class Slots {
  readonly #context: BalanceContext;
  /** By home, in the order in which they are served. */
  readonly #standing = new Map<Handle, StandingRequest>();

  /** The homes that hold this member for a large job, which may include this one. Only the first gets slots. */
  readonly #holders = new Map<Handle, SlotSize>();

  constructor(context: BalanceContext) {
    this.#context = context;
  }

  /** Whether any other home waits for a slot here. */
  get wanted(): boolean {
    return this.#standing.size > 0;
  }

  /** Returns the demand that holds slots. */
  work(): number {
    const { host } = this.#context;
    return this.#context.promised().work - (host.passingWork?.() ?? 0) + (host.blockedWork?.() ?? 0);
  }

  /** Holds this member for a job of that home, or ends the hold. A home that repeats its hold keeps its turn. */
  hold(home: Handle, size: SlotSize | undefined): void {
    if (size === undefined) this.#holders.delete(home);
    else this.#holders.set(home, size);
    this.#context.isDraining = this.#holders.values().some(({ isReserved }) => isReserved);
  }

  /** Reserves as many of the slots as are free for a home, which may be this member, and returns how many. */
  reserve(home: Handle, order: SlotOrder): number {
    const { host, reservations, settings, clock, self } = this.#context;
    if (home === self ? host.shortMB() > 0 : this.#context.closedTo(home, 'slot')) return 0;
    const [holder] = this.#holders.keys();
    if (holder !== undefined && holder !== home) return 0;
    const { seq, jobs, memoryMB } = order;
    // A hold cannot make other programs end, so it waits only for jobs.
    const lasting = (host.backgroundWork?.() ?? 0) - (host.passingWork?.() ?? 0);
    const own = { cpus: host.cpus(), work: this.work() - (holder === home && order.isReserved ? lasting : 0) };
    const weight = weightOn(own, order);
    const room = home === self ? jobs : this.#context.guestRoom(weight);
    // The kernel gives each job an equal share, so a job that wants more CPUs than are left can get up to half of all.
    const mayOverfill = !this.#context.hasReservedCpus || 2 * freeSlotsIn(own) >= own.cpus;
    const upTo = mayOverfill ? order.upTo : Math.min(order.upTo, own.cpus);
    const free = Math.min(room, slotsFor({ ...own, work: own.work - this.#sharedWork(home, order) }, order, upTo));
    const count = Math.min(jobs, free, Math.floor((this.#context.freeMB() - settings.spareMB) / Math.max(1, memoryMB)));
    if (count <= 0) return 0;
    reservations.hold(home, seq, count, weight, memoryMB, clock.now() + settings.reserveMs);
    if (order.isReserved) this.#context.reservedUntilMs = clock.now() + settings.reserveMs;
    return count;
  }

  /**
   * A command of `plumpos sh` waits for its home's files so often that a second job fits beside it on its CPU. Every home
   * gets that slot in its turn, because one that needed a free CPU would never find one. Returns the demand that
   * therefore holds no slot against this order.
   */
  #sharedWork(home: Handle, { isReserved, upTo }: SlotOrder): number {
    const { host, self, hasReservedCpus } = this.#context;
    const shells = host.shellDemands?.() ?? [];
    // This member's own jobs take its free CPUs first, and must try those of the other members before they share one.
    const hasNoBetter = upTo >= (home === self ? OVERFILL : host.cpus());
    if (shells.length === 0 || isReserved || hasReservedCpus || !hasNoBetter) return 0;
    if (shells.length >= 2 * host.cpus() || this.#context.freeMB() < SECOND_SLOT_MB * shells.length) return 0;
    return Math.min(
      ONE_CPU * host.cpus(),
      shells.reduce((sum, demand) => sum + Math.min(ONE_CPU, demand), 0),
    );
  }

  /** Answers a request at once, and keeps what it cannot grant. The request replaces the home's earlier one. */
  handleRequest(from: Handle, message: LoadMessage & { kind: 'queue' }): void {
    const { clock, settings } = this.#context;
    const request = { ...message, until: clock.now() + settings.standingMs };
    this.#standing.set(from, request);
    this.hold(from, message.holds ? message : undefined);
    // Homes that asked earlier go first, in case a slot became free since the last check.
    this.serve(request);
  }

  /** Grants the free slots to the standing requests. @param fresh a request that gets a reply in any case */
  serve(fresh?: StandingRequest): void {
    // Serving a request moves it to the end of the map, so the loop needs a copy.
    const requests = [...this.#standing];
    for (const [home, request] of requests) this.#serve(home, request, request === fresh);
  }

  /** Drops the request of a home that is gone or has no use for its slots. */
  forget(home: Handle): void {
    this.#standing.delete(home);
    this.hold(home, undefined);
  }

  #serve(home: Handle, request: StandingRequest, mustReply: boolean): void {
    const { clock, host } = this.#context;
    if (request.until <= clock.now()) return this.forget(home);
    const promised = Math.round(this.#context.promised().work);
    const jobs = this.reserve(home, request);
    if (jobs === 0 && !mustReply) return;
    // The byte budget does not apply, because each grant answers a request or stands for the start of a job.
    host.send(home, { kind: 'grant', seq: request.seq, jobs, promised, entries: this.#context.entry() });
    if (jobs === 0) return;
    request.jobs -= jobs;
    this.forget(home);
    if (request.jobs > 0) this.#standing.set(home, request);
  }
}
