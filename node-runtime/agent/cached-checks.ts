// Caches the results of checks that run other programs, so that concurrent status requests run them only once.
import { type Clock, sleep } from '../base/clock.ts';
import type { Check } from '../model/status.ts';

/** A result is reused for this long. */
const CACHE_MS = 2000;
/** Programs start slowly on a busy machine. After this time, the status is sent without these checks. */
const QUERY_TIMEOUT_MS = 10_000;

/** Runs the checks on demand, because the owner may have fixed a problem a moment ago. */
export class CachedChecks {
  readonly #clock: Clock;
  readonly #query: () => Promise<Check[]>;
  #checks: Check[] = [];
  #pending: Promise<void> | undefined;
  #queriedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, query: () => Promise<Check[]>) {
    this.#clock = clock;
    this.#query = query;
  }

  checks(): Check[] {
    return this.#checks;
  }

  /** Runs the checks again, unless the last result is still fresh. */
  async look(): Promise<void> {
    if (this.#clock.now() - this.#queriedAt < CACHE_MS) return;
    this.#pending ??= this.#runQuery();
    await Promise.race([this.#pending, sleep(this.#clock, QUERY_TIMEOUT_MS)]);
  }

  async #runQuery(): Promise<void> {
    this.#checks = [];
    this.#checks = await this.#query().catch(() => []);
    this.#queriedAt = this.#clock.now();
    this.#pending = undefined;
  }
}
