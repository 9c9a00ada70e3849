import { nextBackoffMs } from '../../base/backoff.ts';
import type { Handle } from '../../model/load-message.ts';

/** A job whose move came to nothing is left alone so long, doubling each time (ms). */
const BACKOFF = { initialMs: 10_000, maxMs: 300_000 };
/** It could not be looked at now. */
const SOON_MS = 2000;
/** So long it may go anywhere but to where its home would not let it: time enough to find another place. */
const ELSEWHERE_MS = 5000;
/** Forgotten when it was not refused for so long after. */
const FORGET_MS = 600_000;

/** What became of a job's last moves, for the next one. */
export interface Cooldown {
  /** It stays, unless its host leaves or runs out of memory. */
  readonly load: boolean;
  /** Even then. */
  readonly always: boolean;
  /** It may go to others. */
  readonly not: Handle | undefined;
}

interface Refusal {
  until: number;
  waitMs: number | undefined;
  urgentUntil: number;
  urgentWaitMs: number | undefined;
  not?: Handle | undefined;
  notUntil?: number;
}

/**
 * Jobs that are not to be moved for a while, because it did not work, or their home does not want it. `urgent`: their host leaves or
 * runs out of memory. What came to nothing for load may be tried for that all the same, as long as that does not come to nothing, too.
 */
export class JobCooldowns {
  readonly #refusals = new Map<string, Refusal>();

  refused(job: string, now: number, urgent = false): void {
    for (const [one, { until }] of this.#refusals) if (now - until > FORGET_MS) this.#refusals.delete(one);
    const waited = this.#waited(job);
    const waitMs = nextBackoffMs(BACKOFF, waited.waitMs);
    const urgentWaitMs = urgent ? nextBackoffMs(BACKOFF, waited.urgentWaitMs) : waited.urgentWaitMs;
    const urgentUntil = urgent ? now + (urgentWaitMs ?? 0) : now;
    this.#refusals.set(job, { until: now + waitMs, waitMs, urgentUntil, urgentWaitMs });
  }

  /** Its home had no time for it, or does not want it to be at that member. */
  postponed(job: string, now: number, { urgent, not }: { urgent: boolean; not: Handle | undefined }): void {
    const until = now + SOON_MS;
    const urgentUntil = urgent ? until : now;
    this.#refusals.set(job, { ...this.#waited(job), until, urgentUntil, not, notUntil: now + ELSEWHERE_MS });
  }

  of(job: string, now: number): Cooldown {
    const { until = now, urgentUntil = now, not, notUntil = now } = this.#refusals.get(job) ?? {};
    return { load: now < until, always: now < urgentUntil, not: now < notUntil ? not : undefined };
  }

  forget(job: string): void {
    this.#refusals.delete(job);
  }

  /** Did a move of it come to nothing before? Then it may be the job itself that cannot be moved. */
  knows(job: string): boolean {
    return this.#refusals.has(job);
  }

  #waited(job: string): Pick<Refusal, 'waitMs' | 'urgentWaitMs'> {
    const { waitMs, urgentWaitMs } = this.#refusals.get(job) ?? {};
    return { waitMs, urgentWaitMs };
  }
}
