// Delays further migration attempts for jobs whose migration failed or was refused.
import { nextBackoffMs } from '../../../../common/base/backoff.ts';
import type { Handle } from '../../../../common/model/member/load-message.ts';

/** The cooldown after a failed migration doubles with each failure. */
const BACKOFF = { initialMs: 10_000, maxMs: 300_000 };
/** The cooldown after the job's home was too busy to decide or rejected the target. */
const POSTPONE_MS = 2000;
/** How long a job avoids a target that its home rejected. This leaves enough time to find another one. */
const AVOID_TARGET_MS = 5000;
/** A job's record is dropped this long after its cooldown ends. */
const FORGET_MS = 600_000;

/** The restrictions on a job's next migration. */
export interface Cooldown {
  /** The job stays unless its host leaves or runs out of memory. */
  readonly load: boolean;
  /** The job stays even then. */
  readonly always: boolean;
  /** A member that the job must not migrate to. */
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
 * Cooldowns by job. A migration is urgent if the host is leaving or out of memory. Urgent migrations have their own
 * backoff, so a failed migration for load does not delay them.
 */
export class JobCooldowns {
  readonly #refusals = new Map<string, Refusal>();

  refused(job: string, now: number, urgent = false): void {
    for (const [key, { until }] of this.#refusals) if (now - until > FORGET_MS) this.#refusals.delete(key);
    const delays = this.#delaysOf(job);
    const waitMs = nextBackoffMs(BACKOFF, delays.waitMs);
    const urgentWaitMs = urgent ? nextBackoffMs(BACKOFF, delays.urgentWaitMs) : delays.urgentWaitMs;
    const urgentUntil = urgent ? now + (urgentWaitMs ?? 0) : now;
    this.#refusals.set(job, { until: now + waitMs, waitMs, urgentUntil, urgentWaitMs });
  }

  /** Records that the job's home was too busy to decide, or rejected the member `not`. */
  postponed(job: string, now: number, { urgent, not }: { urgent: boolean; not: Handle | undefined }): void {
    const until = now + POSTPONE_MS;
    const urgentUntil = urgent ? until : now;
    this.#refusals.set(job, { ...this.#delaysOf(job), until, urgentUntil, not, notUntil: now + AVOID_TARGET_MS });
  }

  of(job: string, now: number): Cooldown {
    const { until = now, urgentUntil = now, not, notUntil = now } = this.#refusals.get(job) ?? {};
    return { load: now < until, always: now < urgentUntil, not: now < notUntil ? not : undefined };
  }

  forget(job: string): void {
    this.#refusals.delete(job);
  }

  /** Returns whether a migration of this job failed before, which suggests that the job itself is the cause. */
  hasFailedBefore(job: string): boolean {
    return this.#refusals.has(job);
  }

  #delaysOf(job: string): Pick<Refusal, 'waitMs' | 'urgentWaitMs'> {
    const { waitMs, urgentWaitMs } = this.#refusals.get(job) ?? {};
    return { waitMs, urgentWaitMs };
  }
}
