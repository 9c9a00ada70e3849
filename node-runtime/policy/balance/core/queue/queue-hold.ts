// Keeps a home's queued jobs from waiting for ever: a large job gets a member held for it, and others start without a slot.
import type { Handle } from '../../../../common/model/member/load-message.ts';
import type { BalanceContext } from '../balance-context.ts';
import { MemberHold } from './member-hold.ts';
import { fits, hasCpusFor, type QueueTarget } from './queue-targets.ts';
import { sizeOf } from './slot-sizes.ts';
import type { Slots } from './slots.ts';
import type { WaitingJob, WaitingJobs } from './waiting-jobs.ts';

/** The memory that a job has freed shows within this time. During a hold, its user's next job must not take it first. */
const HOLD_GRACE_MS = 5000;

/** A home has one hold at a time. */
export class QueueHold {
  readonly #context: BalanceContext;
  readonly #slots: Slots;
  readonly #waiting: WaitingJobs;
  /** For a job with `--cores`: since when no known member could take it, even with free CPUs. */
  readonly #unfitSinceMs = new WeakMap<WaitingJob, number>();
  #hold: MemberHold | undefined;
  #heldAtMs = Number.NEGATIVE_INFINITY;
  /** The time of the last search that found no job that needs a hold. */
  #searchedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: BalanceContext, slots: Slots, waiting: WaitingJobs) {
    this.#context = context;
    this.#slots = slots;
    this.#waiting = waiting;
  }

  get member(): Handle | undefined {
    return this.#hold?.member;
  }

  /** Returns false if the member is held for another job. */
  allows(job: WaitingJob, member: Handle): boolean {
    return this.#hold?.member !== member || this.#hold.job === job;
  }

  /** Holds a member for the first job that starves. */
  update(targets: readonly QueueTarget[]): void {
    const { clock, settings, self } = this.#context;
    const now = clock.now();
    if (this.#hold?.member === undefined || !this.#waiting.has(this.#hold.job)) {
      const maySearch = now - this.#searchedAtMs >= settings.periodMs / 2;
      const [job] = maySearch ? this.#waiting.first(1, (waiting) => this.#starves(waiting, targets)) : [];
      if (maySearch && job === undefined) this.#searchedAtMs = now;
      this.#hold = job && new MemberHold(job, settings);
    }
    this.#hold?.update(targets, now);
    if (this.#hold?.member !== undefined) this.#heldAtMs = now;
    this.#slots.hold(self, this.#hold?.member === self ? sizeOf(this.#hold.job) : undefined);
  }

  /**
   * Returns the jobs that must start without a slot. One with `--cores` does so only if no known member could take it,
   * so that it fails with the reason.
   */
  overdue(targets: readonly QueueTarget[]): WaitingJob[] {
    const { clock, settings } = this.#context;
    const delays = { stallMs: settings.stallMs, idleMs: this.member === undefined ? 0 : HOLD_GRACE_MS };
    const isAnyHeld = targets.some(({ isHeld }) => isHeld);
    return this.#waiting.overdue(clock.now(), delays, (job, { isIdle, isStalled }) => {
      if (job.cores !== undefined) return isIdle && this.#isHopeless(job, targets);
      // If no member has the memory, one of the user's running jobs may free it.
      if (!isIdle) return this.#hasMemory(job, targets);
      // Users who start one job at a time would otherwise never leave a member to a job with `--cores`.
      return isStalled || !isAnyHeld || targets.some(({ member, isHeld }) => !isHeld && job.mayBeOn(member));
    });
  }

  /**
   * Between two holds, all jobs get their turn. A user who has no running job does not wait for that, just as her job
   * would start at once without `--cores`.
   */
  #starves(job: WaitingJob, targets: readonly QueueTarget[]): boolean {
    const { clock, settings } = this.#context;
    const isDue = Math.min(clock.now() - this.#heldAtMs, this.#waiting.waitedMs(job, clock.now())) >= settings.stallMs;
    if (job.cores === undefined) return isDue && !this.#hasMemory(job, targets);
    if (!isDue && this.#waiting.hasRunning(job.user)) return false;
    const isFree = (target: QueueTarget) => fits(job, target) && hasCpusFor(job, target) && !target.isHeld;
    return targets.some(({ member }) => job.mayBeOn(member)) && !targets.some(isFree);
  }

  /** A member may be missing from gossip or closed for a moment, so this takes as long as an entry lasts. */
  #isHopeless(job: WaitingJob, targets: readonly QueueTarget[]): boolean {
    const { clock, settings } = this.#context;
    if (this.#hasMemory(job, targets)) this.#unfitSinceMs.delete(job);
    else if (!this.#unfitSinceMs.has(job)) this.#unfitSinceMs.set(job, clock.now());
    return clock.now() - (this.#unfitSinceMs.get(job) ?? Number.POSITIVE_INFINITY) >= settings.maxAgeMs;
  }

  /** A small job can always start at home, however little memory is free. */
  #hasMemory(job: WaitingJob, targets: readonly QueueTarget[]): boolean {
    const { self, settings } = this.#context;
    const isSmall = job.memoryMB <= settings.spareMB && (job.cores === undefined || job.mayBeOn(self));
    return isSmall || targets.some((target) => fits(job, target));
  }
}
