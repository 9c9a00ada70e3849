// Limits the bandwidth that a member spends on load messages.

/** A token bucket. A message that does not fit is dropped, which is harmless because gossip repeats every second. */
export class ByteBudget {
  readonly #perMs: number;
  readonly #most: number;
  #left: number;
  #at: number;

  constructor(bytesPerSecond: number, burst: number, now: number) {
    this.#perMs = bytesPerSecond / 1000;
    this.#most = burst;
    this.#left = burst;
    this.#at = now;
  }

  /** Takes `bytes` from the bucket if at least `reserve` bytes remain for more important messages. */
  take(bytes: number, now: number, reserve = 0): boolean {
    this.#left = Math.min(this.#most, this.#left + (now - this.#at) * this.#perMs);
    this.#at = now;
    if (this.#left - bytes < reserve) return false;
    this.#left -= bytes;
    return true;
  }
}
