// The lock that lets one migration or checkpoint work on a job at a time.
import { Condition } from '../../../../common/base/listeners.ts';
import type { Obstacle } from '../../../../common/model/obstacles/obstacle.ts';
import type { Job } from '../../../job/core/job.ts';
import { hasEnded, isSettled, isStarting } from '../../../job/core/job-state.ts';
import type { Uses } from '../home-parts.ts';
import type { Ended, JobHook } from '../hooks.ts';
import type { Steps } from '../transfer/steps.ts';

type Deps = Uses<'clock' | 'stop'>;
/** A user's request goes before all others that wait. */
type Holder = 'request' | 'other';

/** How long a request waits for its job's start, which can last for days if the host is silent. */
const START_TIMEOUT_MS = 30_000;

/** A job's end releases everybody who waits, so each must check for it. */
class JobLock {
  readonly changes = new Condition();
  readonly #home: Deps;
  #holders = 0;
  /** A user's request holds the lock or waits for it. */
  isRequested = false;
  /** The job's host is waiting to be rid of it. */
  isUrgent = false;
  migration: { readonly steps: Steps; readonly from: string } | undefined;
  /** What a migration has found to keep the job where it is. */
  pin: { readonly found: Obstacle; readonly untilMs: number } | undefined;

  constructor(home: Deps) {
    this.#home = home;
  }

  /** A job can be in transit without a holder, because a restarted agent completes what the last one had begun. */
  isFreeFor(job: Job, holder: Holder): boolean {
    return isSettled(job) && this.#holders === 0 && (holder === 'request' || !this.isRequested);
  }

  async hold<T>(job: Job, holder: Holder, work: () => Promise<T>): Promise<T> {
    const mayEnter = () => hasEnded(job) || this.isFreeFor(job, holder);
    if (holder === 'request') this.isRequested = true;
    while (!mayEnter()) await this.#until(mayEnter);
    this.#holders++;
    try {
      return await work();
    } finally {
      this.#holders--;
      if (holder === 'request') this.isRequested = false;
      this.changes.notify();
    }
  }

  /** The program runs before its host's answer reaches home, so a user may already have seen its files. */
  untilStarted(job: Job): Promise<void> {
    return this.#until(() => !isStarting(job), START_TIMEOUT_MS);
  }

  async untilSignalled(job: Job): Promise<void> {
    const isDone = () => hasEnded(job) || job.signals.length === 0;
    while (!isDone()) await this.#until(isDone);
  }

  #until(isTrue: () => boolean, timeoutMs?: number): Promise<void> {
    return this.changes.until(isTrue, { clock: this.#home.clock, signal: this.#home.stop, timeoutMs });
  }
}

export class JobLocks implements JobHook {
  readonly #home: Deps;
  readonly #locks = new WeakMap<Job, JobLock>();

  constructor(home: Deps) {
    this.#home = home;
  }

  of(job: Job): JobLock {
    const lock = this.#locks.get(job) ?? new JobLock(this.#home);
    this.#locks.set(job, lock);
    return lock;
  }

  migrationOf(job: Job): JobLock['migration'] {
    return this.#locks.get(job)?.migration;
  }

  running(job: Job): void {
    this.#locks.get(job)?.changes.notify();
  }

  signalDelivered(job: Job): void {
    this.running(job);
  }

  /** The new record of a lost job must wait until the work on the old one has stopped. */
  ended(job: Job, { next }: Ended): void {
    const lock = this.#locks.get(job);
    if (lock === undefined) return;
    lock.migration = undefined;
    if (next !== undefined) this.#locks.set(next, lock);
    lock.changes.notify();
  }
}
