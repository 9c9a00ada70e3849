// Limits how long detached work waits for a trouble that can pass.
import type { Clock } from '../../../common/base/clock.ts';

const MAX_WAIT_MS = 24 * 3_600_000;
/** A trouble that has not been seen for this long had passed. */
const MAX_GAP_MS = 3_600_000;

/** It uses the monotonic clock, so the time in which this PC sleeps does not count. */
export class WaitLimit {
  readonly #clock: Clock;
  #since = 0;
  #seenAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes that the trouble is there, and returns whether the work may still wait for it. */
  allowsMore(): boolean {
    const now = this.#clock.now();
    if (now - this.#seenAt > MAX_GAP_MS) this.#since = now;
    this.#seenAt = now;
    return now - this.#since < MAX_WAIT_MS;
  }
}
