// Limits the bandwidth that a member spends on load messages.

/** A token bucket. A message that does not fit is dropped, which is harmless because gossip repeats every second. */
export class ByteBudget {
  readonly #perMs: number;
  readonly #burst: number;
  #tokens: number;
  #refilledMs: number;

  constructor(bytesPerSecond: number, burst: number, now: number) {
    this.#perMs = bytesPerSecond / 1000;
    this.#burst = burst;
    this.#tokens = burst;
    this.#refilledMs = now;
  }

  /** Takes `bytes` from the bucket if at least `reserve` bytes remain for more important messages. */
  take(bytes: number, now: number, reserve = 0): boolean {
    this.#tokens = Math.min(this.#burst, this.#tokens + (now - this.#refilledMs) * this.#perMs);
    this.#refilledMs = now;
    if (this.#tokens - bytes < reserve) return false;
    this.#tokens -= bytes;
    return true;
  }
}
