// Caches the results of checks that run other programs, so that concurrent status requests run them only once.
import { type Clock, sleep } from '../common/base/clock.ts';
import { messageOf } from '../common/base/errors.ts';
import type { Check, Unchecked } from '../common/model/member/status.ts';

/** A result is reused for this long. */
const CACHE_MS = 2000;
/** Programs start slowly on a busy machine. After this time, the status reports the check as not made. */
const QUERY_TIMEOUT_MS = 10_000;

/** Makes one check, and rejects if it cannot. */
export interface CheckQuery {
  readonly name: Check['name'];
  run(): Promise<Check[]>;
}

interface Entry {
  readonly query: CheckQuery;
  /** The result, or why there is none. */
  outcome: Check[] | string;
  pending: Promise<void> | undefined;
  finishedAt: number;
}

/** Runs the checks on demand, because the owner may have fixed a problem a moment ago. None waits for another. */
export class CachedChecks {
  readonly #clock: Clock;
  readonly #entries: readonly Entry[];

  constructor(clock: Clock, queries: readonly CheckQuery[]) {
    this.#clock = clock;
    this.#entries = queries.map((query) => ({ query, outcome: [], pending: undefined, finishedAt: -Infinity }));
  }

  checks(): Check[] {
    return this.#entries.flatMap(({ outcome }) => (typeof outcome === 'string' ? [] : outcome));
  }

  unchecked(): Unchecked[] {
    return this.#entries.flatMap(({ query: { name }, outcome }) =>
      typeof outcome === 'string' ? [{ name, text: outcome }] : [],
    );
  }

  /** Runs each check again, unless its last result is still fresh. */
  async look(): Promise<void> {
    const stale = this.#entries.filter(({ finishedAt }) => this.#clock.now() - finishedAt >= CACHE_MS);
    if (stale.length === 0) return;
    const finished = Promise.all(stale.map((entry) => (entry.pending ??= this.#run(entry))));
    await Promise.race([finished, sleep(this.#clock, QUERY_TIMEOUT_MS)]);
  }

  async #run(entry: Entry): Promise<void> {
    entry.outcome = 'it has not finished yet';
    entry.outcome = await entry.query.run().catch(messageOf);
    entry.finishedAt = this.#clock.now();
    entry.pending = undefined;
  }
}
