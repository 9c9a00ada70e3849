// The home's side of the queue: keeps new jobs unplaced until a slot is free, and then binds them to its member.
import { FIELD, type Handle, type LoadMessage } from '../../../../common/model/member/load-message.ts';
import type { BalanceContext } from '../balance-context.ts';
import { QueueHold } from './queue-hold.ts';
import {
  fits,
  hasCpusFor,
  lastStepOf,
  type QueueTarget,
  queueTargets,
  seemsFree,
  type Step,
  stepsOf,
} from './queue-targets.ts';
import { ONE_CPU, OVERFILL, slotsFor, weightOn } from './slot-count.ts';
import { sizeOf, SlotSizes, suits } from './slot-sizes.ts';
import type { Slots } from './slots.ts';
import { type Slot, type WaitingJob, WaitingJobs } from './waiting-jobs.ts';

/** This home's copy of its standing request at a member. */
interface Request {
  readonly seq: number;
  jobs: number;
  readonly upTo: number;
  readonly holds: boolean;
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
/** A balancer that has just started hears of the other members within this time. */
const LEARNING_MS = 5000;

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
  readonly #sizes = new SlotSizes();
  readonly #hold: QueueHold;
  readonly #startedMs: number;
  #replyTimer: Disposable | undefined;

  constructor(context: BalanceContext, slots: Slots) {
    this.#context = context;
    this.#slots = slots;
    this.#hold = new QueueHold(context, slots, this.#waiting);
    this.#startedMs = context.clock.now();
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
    const [size, cpus] = [this.#sizes.sizeAt(seq), entries[FIELD.cpus] as number];
    const limit = backoff.allows(from, clock.now()) ? Math.min(jobs, cpus) : 0;
    const bound = this.#waiting.first(
      limit,
      (job) => size !== undefined && suits(size, job) && job.mayBeOn(from) && this.#hold.allows(job, from),
    );
    for (const job of bound) this.#start(job, { member: from, seq });
    if (size !== undefined) this.#context.view.addWork(from, weightOn({ cpus }, size) * bound.length);
    if (bound.length < jobs) this.release({ member: from, seq }, jobs - bound.length);
    const [next] = this.#waiting.first(1, () => true);
    this.dispatch(next && this.#sizes.seqOf(sizeOf(next)));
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
   * Binds jobs to home's free slots and requests those of other members, from the best CPU to the worst.
   * @param keptSeq answered requests with this number are left as they are, so that a grant is cheap in a large room
   */
  dispatch(keptSeq?: number): void {
    if (this.#waiting.isEmpty) return this.#updateHold([]);
    const { clock, settings, self } = this.#context;
    const now = clock.now();
    const targets = queueTargets(this.#context, this.#slots.work());
    this.#updateHold(targets);
    for (const [member, request] of this.#requests)
      if (now - request.sentMs >= settings.standingMs / RENEWALS) this.#requests.delete(member);
      else if (now - request.sentMs >= settings.roundMs) request.expected = undefined;
    /** The jobs that the expected replies should start. */
    const served = new Set<WaitingJob>();
    for (const step of this.#steps(targets)) {
      if (served.size >= this.#waiting.size) break;
      const { target } = step;
      const request = this.#requests.get(target.member);
      if (request?.expected === undefined && keptSeq !== undefined && this.#covers(request, keptSeq, step)) continue;
      const fitting = this.#fitting(target, served);
      if (target.member === self) this.#bindHere(step, fitting);
      else for (const job of this.#request(step, fitting)) served.add(job);
    }
    this.#afterReplies(targets);
  }

  [Symbol.dispose](): void {
    this.#replyTimer?.[Symbol.dispose]();
  }

  /** A member that is no longer held is told so, or it would grant no slot until the request has expired. */
  #updateHold(targets: readonly QueueTarget[]): void {
    const { member } = this.#hold;
    this.#hold.update(targets);
    if (member === undefined || member === this.#hold.member) return;
    const request = this.#requests.get(member);
    if (request?.holds === true) this.release({ member, seq: request.seq }, 0);
  }

  /** Members that seem busy are asked only for the jobs that the others cannot take. */
  #steps(targets: readonly QueueTarget[]): Step[] {
    const steps = stepsOf(this.#context, targets);
    const isPromising = (step: Step) => {
      const request = this.#requests.get(step.target.member);
      const isAwaited = request !== undefined && (request.expected ?? 0) > 0 && step.after === 0;
      return step.target.member === this.#context.self || isAwaited || seemsFree(step);
    };
    const best = steps.filter(({ after }) => after === 0);
    const rest = best.map(({ target }) => lastStepOf(target));
    // A member that is still unknown may have a better CPU than a second thread.
    if (this.#isLearning()) return [...best.filter(isPromising), ...rest.filter(({ target }) => !target.demand.layout)];
    return [...steps.filter(isPromising), ...rest];
  }

  #isLearning(): boolean {
    const { clock, host, view } = this.#context;
    return clock.now() - this.#startedMs < LEARNING_MS && view.sample.usedSlots.length < host.members() - 1;
  }

  /** Jobs whose reserved CPUs are not free are left out, unless there are no others. */
  #fitting(target: QueueTarget, served: ReadonlySet<WaitingJob>): Fitting {
    // Another member is asked even if it lacks the memory, so that it holds its slots against the other homes.
    const isHeld = target.member === this.#hold.member && target.member !== this.#context.self;
    const isFitting = (job: WaitingJob) =>
      !served.has(job) && this.#hold.allows(job, target.member) && (isHeld || fits(job, target));
    return (count) => {
      const first = this.#waiting.first(count, isFitting);
      if (first.every((job) => hasCpusFor(job, target))) return first;
      const narrower = this.#waiting.first(count, (job) => isFitting(job) && hasCpusFor(job, target));
      return narrower.length > 0 ? narrower : first;
    };
  }

  /** Starts the leading jobs on home's free slots. */
  #bindHere({ upTo }: Step, fitting: Fitting): void {
    const { self } = this.#context;
    for (let [job] = fitting(1); job !== undefined; [job] = fitting(1)) {
      const size = sizeOf(job);
      const seq = this.#sizes.seqOf(size);
      if (this.#slots.reserve(self, { ...size, seq, jobs: 1, upTo }) === 0) return;
      this.#start(job, { member: self, seq });
    }
  }

  /** Returns whether a standing request already asks for this step. */
  #covers(request: Request | undefined, seq: number, { target, upTo }: Step): boolean {
    if (request?.seq !== seq || request.holds !== (target.member === this.#hold.member)) return false;
    const size = this.#sizes.sizeAt(seq);
    const mayOverfill = size !== undefined && !size.isReserved && weightOn(target.demand, size) > ONE_CPU;
    return request.upTo >= (mayOverfill ? upTo : Math.min(upTo, target.demand.cpus));
  }

  /** Keeps a request for these jobs standing at the member, and returns those that its reply should start. */
  #request(step: Step, fitting: Fitting): readonly WaitingJob[] {
    const { host, clock } = this.#context;
    const { upTo, after } = step;
    const { member, demand } = step.target;
    const [first] = fitting(1);
    if (first === undefined) return [];
    const size = sizeOf(first);
    const seq = this.#sizes.seqOf(size);
    const standing = this.#requests.get(member);
    const free = slotsFor(demand, size, upTo);
    if (standing?.expected !== undefined) {
      // The next request has to wait for the reply to this one.
      if (after === 0) return fitting(standing.expected);
      return upTo <= standing.upTo ? [] : fitting(free - slotsFor(demand, size, after));
    }
    if (this.#covers(standing, seq, step) || (free === 0 && upTo !== OVERFILL)) return [];
    const jobs = fitting(free + MAX_STANDING_JOBS);
    const request = { seq, jobs: jobs.length, upTo, holds: member === this.#hold.member };
    const message = { kind: 'queue', ...size, ...request, entries: this.#context.entry() } as const;
    // A request that should start a job costs far less than that start, so the byte budget limits only the others.
    if (free > 0) host.send(member, message);
    else if (!this.#context.send(member, message)) return [];
    this.#requests.set(member, { ...request, sentMs: clock.now(), expected: free });
    return jobs.slice(0, free);
  }

  /** Once no reply can bring a slot any more, starts the jobs that may not wait and tells the others that they must. */
  #afterReplies(targets: readonly QueueTarget[]): void {
    const { clock, settings } = this.#context;
    if (this.#requests.values().some(({ expected }) => expected !== undefined && expected > 0)) {
      this.#replyTimer ??= clock.after(settings.roundMs, () => {
        this.#replyTimer = undefined;
        this.dispatch();
      });
      return;
    }
    for (const job of this.#hold.overdue(targets)) this.#start(job, undefined);
    for (const job of this.#new) job.onWait();
    this.#new.clear();
  }

  #start(job: WaitingJob, slot: Slot | undefined): void {
    this.#new.delete(job);
    this.#waiting.start(job, slot, this.#context.clock.now());
  }
}
