// The home's side of the queue: keeps new jobs unplaced until a slot is free, and then binds them to its member.
import { FIELD, type Handle, type LoadMessage, MAX_SLOT_MB, SLOT } from '../../model/load-message.ts';
import type { BalanceContext } from './balance-context.ts';
import { type HoldCandidate, MemoryHold } from './memory-hold.ts';
import { freeSlotsIn, type Slots } from './slots.ts';
import type { CpuDemand } from './slowness.ts';
import { type Slot, type WaitingJob, WaitingJobs } from './waiting-jobs.ts';

/** A member that takes jobs, as known from gossip. */
interface Target extends HoldCandidate {
  readonly speed: number;
  readonly freeSlots: number;
}

/** This home's copy of its standing request at a member. */
interface Request {
  readonly seq: number;
  jobs: number;
  readonly sentMs: number;
  /** The number of slots that the reply should grant, or undefined once it has arrived or timed out. */
  expected: number | undefined;
}

/** Returns the first `count` waiting jobs that a member could take. */
type Fitting = (count: number) => readonly WaitingJob[];

/** A request is for this many jobs beyond the member's free slots. A new one follows when all were granted. */
const MAX_STANDING_JOBS = 32;
/** A request is repeated this many times within its lifetime at the member, in case a datagram is lost. */
const RENEWALS = 3;
/** The memory that a job has freed shows within this time. During a hold, its user's next job must not take it first. */
const HOLD_GRACE_MS = 5000;

/**
 * Late binding: a job is bound to a member only when that member has a CPU
 * for it. A slow or unexpectedly busy member therefore just takes fewer jobs, and no migration has to correct that.
 */
export class SlotQueue implements Disposable {
  readonly #context: BalanceContext;
  readonly #slots: Slots;
  readonly #waiting = new WaitingJobs();
  readonly #requests = new Map<Handle, Request>();
  /** The jobs for which it is not known yet whether they have to wait. */
  readonly #new = new Set<WaitingJob>();
  #hold: MemoryHold | undefined;
  #heldAtMs = Number.NEGATIVE_INFINITY;
  /** The time of the last search that found no job that needs a hold. */
  #searchedAtMs = Number.NEGATIVE_INFINITY;
  #replyTimer: Disposable | undefined;

  constructor(context: BalanceContext, slots: Slots) {
    this.#context = context;
    this.#slots = slots;
  }

  get isEmpty(): boolean {
    return this.#waiting.isEmpty;
  }

  /** Queues a job. It may be started before this returns. Disposing the result withdraws a job that still waits. */
  add(job: WaitingJob): Disposable {
    this.#waiting.add(job, this.#context.clock.now());
    this.#new.add(job);
    this.dispatch();
    return {
      [Symbol.dispose]: () => {
        this.#waiting.remove(job);
        this.#new.delete(job);
      },
    };
  }

  /** Handles the reply to a request, or a later grant for it. */
  granted(from: Handle, { seq, jobs, entries }: LoadMessage & { kind: 'grant' }): void {
    const { backoff, clock } = this.#context;
    const request = this.#requests.get(from);
    if (request?.seq === seq) {
      request.expected = undefined;
      request.jobs -= jobs;
      if (request.jobs <= 0) this.#requests.delete(from);
    }
    const limit = backoff.allows(from, clock.now()) ? Math.min(jobs, entries[FIELD.cpus] as number) : 0;
    const bound = this.#waiting.first(
      limit,
      (job) => seqOf(job) <= seq && job.mayBeOn(from) && this.#mayUse(job, from),
    );
    for (const job of bound) this.#start(job, { member: from, seq });
    this.#context.view.addWork(from, 100 * bound.length);
    if (bound.length < jobs) this.release({ member: from, seq }, jobs - bound.length);
    const [next] = this.#waiting.first(1, () => true);
    this.dispatch(next && seqOf(next));
  }

  /** Returns slots that will not be used. At another member this also ends the standing request. */
  release({ member, seq }: Slot, jobs = 1): void {
    const { self, host, reservations } = this.#context;
    if (member === self) return reservations.release(self, seq, jobs);
    this.#requests.delete(member);
    host.send(member, { kind: 'release', seq, jobs, entries: this.#context.entry() });
  }

  forget(member: Handle): void {
    this.#requests.delete(member);
  }

  /**
   * Binds jobs to home's free slots and requests those of other members, from the fastest member to the slowest.
   * @param keptSeq answered requests with this number are left as they are, so that a grant is cheap in a large room
   */
  dispatch(keptSeq?: number): void {
    if (this.#waiting.isEmpty) return this.#updateHold([]);
    const { clock, settings, self } = this.#context;
    const now = clock.now();
    for (const [member, request] of this.#requests)
      if (now - request.sentMs >= settings.standingMs / RENEWALS) this.#requests.delete(member);
      else if (now - request.sentMs >= settings.roundMs) request.expected = undefined;
    const targets = this.#targets();
    const isKept = (request: Request | undefined) =>
      request !== undefined && request.seq === keptSeq && request.expected === undefined;
    // Members that seem busy are asked only for the jobs that the others cannot take.
    const seemsFree = ({ member, freeSlots }: Target) =>
      member === self || freeSlots > 0 || (this.#requests.get(member)?.expected ?? 0) > 0;
    this.#updateHold(targets);
    /** The jobs that the expected replies should start. */
    const served = new Set<WaitingJob>();
    for (const target of [...targets.filter(seemsFree), ...targets.filter((other) => !seemsFree(other))]) {
      if (served.size >= this.#waiting.size) break;
      if (isKept(this.#requests.get(target.member))) continue;
      // Another member is asked even if it lacks the memory, so that it holds its slots against the other homes.
      const isHeld = target.member === this.#hold?.member && target.member !== self;
      const isFitting = (job: WaitingJob) =>
        !served.has(job) && this.#mayUse(job, target.member) && (isHeld || fits(job, target));
      const fitting: Fitting = (count) => this.#waiting.first(count, isFitting);
      if (target.member === self) this.#bindHere(fitting);
      else for (const job of this.#request(target, fitting)) served.add(job);
    }
    this.#afterReplies(targets);
  }

  [Symbol.dispose](): void {
    this.#replyTimer?.[Symbol.dispose]();
  }

  /** Holds a member for the first job that has long waited for memory. Between two holds, all jobs get their turn. */
  #updateHold(targets: readonly Target[]): void {
    const { clock, settings, self } = this.#context;
    const now = clock.now();
    const starves = (job: WaitingJob) =>
      !this.#fitsSomewhere(job, targets) && this.#waiting.waitedMs(job, now) >= settings.stallMs;
    if (this.#hold?.member === undefined || !this.#waiting.has(this.#hold.job)) {
      const mayHold = now - this.#heldAtMs >= settings.stallMs && now - this.#searchedAtMs >= settings.periodMs / 2;
      const [job] = mayHold ? this.#waiting.first(1, starves) : [];
      if (mayHold && job === undefined) this.#searchedAtMs = now;
      this.#hold = job && new MemoryHold(job, settings.standingMs);
    }
    this.#hold?.update(targets, now);
    if (this.#hold?.member !== undefined) this.#heldAtMs = now;
    this.#slots.isHeldForOwnJob = this.#hold?.member === self;
  }

  #mayUse(job: WaitingJob, member: Handle): boolean {
    return this.#hold?.member !== member || this.#hold.job === job;
  }

  /** A small job can always start at home, however little memory is free. */
  #fitsSomewhere(job: WaitingJob, targets: readonly Target[]): boolean {
    return job.memoryMB <= this.#context.settings.spareMB || targets.some((target) => fits(job, target));
  }

  /** Returns home and the known members that take guests, fastest first. Home wins unless another is clearly faster. */
  #targets(): Target[] {
    const { view, settings, clock, backoff, host, self } = this.#context;
    const now = clock.now();
    const freeMB = this.#context.freeMB() - settings.spareMB;
    const own = { member: self, speed: host.speed() * settings.minGain, freeSlots: 0, freeMB };
    const targets: Target[] = [{ ...own, isIdle: isIdle(this.#context.present()) }];
    for (const at of view.sample.usedSlots) {
      const member = view.sample.memberAt(at, now, settings.maxAgeMs);
      if (member === undefined || !view.sample.isOpen(at) || !backoff.allows(member, now)) continue;
      const demand = view.sample.demandAt(at);
      const freeThere = view.sample.get(at, FIELD.freeMB) - settings.spareMB;
      targets.push({
        member,
        speed: demand.speed,
        freeSlots: freeSlotsIn(demand),
        freeMB: freeThere,
        isIdle: isIdle(demand),
      });
    }
    return targets.toSorted((a, b) => b.speed - a.speed);
  }

  /** Starts the leading jobs on home's free slots. */
  #bindHere(fitting: Fitting): void {
    const { self } = this.#context;
    for (let [job] = fitting(1); job !== undefined; [job] = fitting(1)) {
      const seq = seqOf(job);
      if (this.#slots.reserve(self, seq, 1) === 0) return;
      this.#start(job, { member: self, seq });
    }
  }

  /** Keeps a request for these jobs standing at the member, and returns those that its reply should start. */
  #request({ member, freeSlots }: Target, fitting: Fitting): readonly WaitingJob[] {
    const { host, clock } = this.#context;
    const [first] = fitting(1);
    if (first === undefined) return [];
    const seq = seqOf(first);
    const standing = this.#requests.get(member);
    if (standing?.seq === seq || standing?.expected !== undefined) return fitting(standing.expected ?? 0);
    const jobs = fitting(freeSlots + MAX_STANDING_JOBS);
    const count = jobs.length;
    const question = { reason: 'slot', seq, jobs: count, weight: 100, memoryMB: seq - SLOT, mean: 0 } as const;
    const message = { kind: 'ask', ...question, entries: this.#context.entry() } as const;
    // A request that should start a job costs far less than that start, so the byte budget limits only the others.
    if (freeSlots > 0) host.send(member, message);
    else if (!this.#context.send(member, message)) return [];
    this.#requests.set(member, { seq, jobs: count, sentMs: clock.now(), expected: freeSlots });
    return jobs.slice(0, freeSlots);
  }

  /** Once no reply can bring a slot any more, starts the jobs that may not wait and tells the others that they must. */
  #afterReplies(targets: readonly Target[]): void {
    const { clock, settings } = this.#context;
    if (this.#requests.values().some(({ expected }) => expected !== undefined && expected > 0)) {
      this.#replyTimer ??= clock.after(settings.roundMs, () => {
        this.#replyTimer = undefined;
        this.dispatch();
      });
      return;
    }
    const fitsSomewhere = (job: WaitingJob) => this.#fitsSomewhere(job, targets);
    const delays = { stallMs: settings.stallMs, idleMs: this.#hold?.member === undefined ? 0 : HOLD_GRACE_MS };
    for (const job of this.#waiting.overdue(clock.now(), delays, fitsSomewhere)) this.#start(job, undefined);
    for (const job of this.#new) job.onWait();
    this.#new.clear();
  }

  #start(job: WaitingJob, slot: Slot | undefined): void {
    this.#new.delete(job);
    this.#waiting.start(job, slot, this.#context.clock.now());
  }
}

function isIdle(demand: CpuDemand): boolean {
  return freeSlotsIn(demand) >= demand.cpus;
}

function fits(job: WaitingJob, { member, freeMB }: Target): boolean {
  return job.memoryMB <= freeMB && job.mayBeOn(member);
}

/** Slots with the same memory are interchangeable, so they share a sequence number, which states that memory. */
function seqOf({ memoryMB }: WaitingJob): number {
  return SLOT + Math.min(MAX_SLOT_MB, Math.ceil(memoryMB));
}
