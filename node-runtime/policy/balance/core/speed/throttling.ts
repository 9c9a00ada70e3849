// Follows how much slower a machine runs than when its speed was measured, as a hot laptop does.

/** The time constants of the smoothing: while jobs show the clock rate, and while an idle machine cools down. */
const BUSY_MS = 15_000;
const IDLE_MS = 120_000;
/** The share in effect changes only by at least this factor, so that a wavering clock does not move jobs around. */
const MIN_CHANGE = 1.1;
/** Above this, a machine that has been throttled counts as recovered. */
const RECOVERED = 0.97;
const MIN_SHARE = 0.1;

export class Throttling {
  /** The share of the measured speed that is in effect. */
  share = 1;
  #smoothed = 1;

  /**
   * @param seen the clock rate of the busy CPUs as a share of that during the measurement, or undefined if none is busy
   * @param ms the time since the last update
   */
  update(seen: number | undefined, ms: number): void {
    const target = Math.min(1, Math.max(MIN_SHARE, seen ?? 1));
    this.#smoothed += (target - this.#smoothed) * (1 - Math.exp(-ms / (seen === undefined ? IDLE_MS : BUSY_MS)));
    const change = Math.max(this.#smoothed / this.share, this.share / this.#smoothed);
    if (this.#smoothed > RECOVERED) this.share = 1;
    else if (change >= MIN_CHANGE) this.share = this.#smoothed;
  }
}
