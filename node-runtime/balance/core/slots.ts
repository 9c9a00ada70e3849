// The host's side of the queue: counts this member's free slots and grants them to the homes that wait for one.
import { type Handle, type LoadMessage, SLOT } from '../../model/load-message.ts';
import type { BalanceContext } from './balance-context.ts';
import type { CpuDemand } from './slowness.ts';

/** A home's request for slots that could not be granted yet. */
interface StandingRequest {
  /** {@link SLOT} plus the memory of each job in MB. */
  readonly seq: number;
  jobs: number;
  readonly until: number;
  /** It was made although the memory is lacking. No smaller job gets a slot until it is granted one. */
  holds: boolean;
}

/** The demand of a job that has not been measured yet. */
const NEW_JOB_WEIGHT = 100;
/** A CPU is free if at most this much of it is in demand, so that the agent's own work does not take a slot. */
const FREE_UP_TO = 50;

/** Returns the number of free slots. A slot is a CPU, and it is held by measured demand rather than by a job. */
export function freeSlotsIn({ work, cpus }: Omit<CpuDemand, 'speed'>): number {
  return Math.max(0, Math.floor((100 * cpus - work + FREE_UP_TO) / NEW_JOB_WEIGHT));
}

/**
 * Each member grants its slots by its own count, so several homes need no coordinator. A request that cannot be granted
 * stands until a slot becomes free, which then costs a single datagram. Homes are served in turn.
 */
export class Slots {
  readonly #context: BalanceContext;
  /** By home, in the order in which they are served. */
  readonly #standing = new Map<Handle, StandingRequest>();

  /** A job of this home waits for memory here, so other homes get no slots. */
  isHeldForOwnJob = false;

  constructor(context: BalanceContext) {
    this.#context = context;
  }

  /** Whether any other home waits for a slot here. */
  get wanted(): boolean {
    return this.#standing.size > 0;
  }

  /** Reserves up to `jobs` free slots for a home, which may be this member, and returns how many. */
  reserve(home: Handle, seq: number, jobs: number): number {
    const { host, reservations, settings, clock, self } = this.#context;
    if (home === self ? host.shortMB() > 0 : this.#context.closedTo(home, 'slot')) return 0;
    if (home !== self && this.isHeldForOwnJob) return 0;
    if (this.#standing.values().some((other) => other.holds && other.seq > seq)) return 0;
    const memoryMB = seq - SLOT;
    const own = this.#context.promised();
    const work = own.work - (host.passingWork?.() ?? 0) + (host.blockedWork?.() ?? 0);
    const room = home === self ? jobs : this.#context.guestRoom(NEW_JOB_WEIGHT);
    const free = Math.min(room, freeSlotsIn({ cpus: own.cpus, work }));
    const count = Math.min(jobs, free, Math.floor((this.#context.freeMB() - settings.spareMB) / Math.max(1, memoryMB)));
    if (count <= 0) return 0;
    reservations.hold(home, seq, count, NEW_JOB_WEIGHT, memoryMB, clock.now() + settings.reserveMs);
    return count;
  }

  /** Answers a request at once, and keeps what it cannot grant. The request replaces the home's earlier one. */
  handleRequest(from: Handle, { seq, jobs }: LoadMessage & { kind: 'ask' }): void {
    const { clock, settings } = this.#context;
    const before = this.#standing.get(from);
    const holds = (before?.seq === seq && before.holds) || seq - SLOT > this.#context.freeMB() - settings.spareMB;
    const request = { seq, jobs, until: clock.now() + settings.standingMs, holds };
    this.#standing.set(from, request);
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
  }

  #serve(home: Handle, request: StandingRequest, mustReply: boolean): void {
    const { clock, host } = this.#context;
    if (request.until <= clock.now()) return this.forget(home);
    const promised = Math.round(this.#context.promised().work);
    const jobs = this.reserve(home, request.seq, request.jobs);
    if (jobs === 0 && !mustReply) return;
    // The byte budget does not apply, because each grant answers a request or stands for the start of a job.
    host.send(home, { kind: 'grant', seq: request.seq, jobs, promised, entries: this.#context.entry() });
    if (jobs === 0) return;
    request.jobs -= jobs;
    request.holds = false;
    this.#standing.delete(home);
    if (request.jobs > 0) this.#standing.set(home, request);
  }
}
