// Keeps for a second what another process has found out about a user's links.
import type { Clock } from '../../common/base/clock.ts';

/**
 * Any directory on the way to a link's target could change, and the agent must not follow links to find out, because a
 * mount may hang. A host could keep an earlier job's rules for longer than this in any case.
 */
const TTL_MS = 1000;

interface Entry {
  readonly result: Promise<string>;
  readonly atMs: number;
  isPending: boolean;
}

export class RecentResults {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A late caller waits for a pending result and then asks again, so a hanging mount costs one process per timeout. */
  get(key: string, make: () => Promise<string>, askedAtMs = this.#clock.now()): Promise<string> {
    const atMs = this.#clock.now();
    for (const [other, entry] of this.#entries)
      if (!entry.isPending && atMs - entry.atMs >= TTL_MS) this.#entries.delete(other);
    const known = this.#entries.get(key);
    const askAgain = (): Promise<string> => this.get(key, make, askedAtMs);
    if (known !== undefined)
      return askedAtMs - known.atMs < TTL_MS ? known.result : known.result.then(askAgain, askAgain);
    const entry = { result: make(), atMs, isPending: true };
    this.#entries.set(key, entry);
    entry.result.then(
      () => (entry.isPending = false),
      () => this.#entries.delete(key),
    );
    return entry.result;
  }
}
