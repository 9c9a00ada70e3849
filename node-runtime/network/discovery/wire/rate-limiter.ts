// Limits how many SSDP messages per second reach signature verification.

/** The maximum numbers of messages per second. */
export interface RateLimits {
  /** From all senders together. */
  readonly total: number;
  /** From one address. Two addresses may share a hash slot, but members announce too rarely for that to matter. */
  readonly perSender: number;
}

const SLOTS = 1024;
const SECOND_MS = 1000;

/**
 * A fixed-window rate limiter with constant memory. The limit per sender is much lower than the total, so that one
 * flooding machine cannot crowd out the others.
 */
export class RateLimiter {
  readonly #limits: RateLimits;
  readonly #counts = new Uint16Array(SLOTS);
  #total = 0;
  #since = Number.NEGATIVE_INFINITY;

  // 200 members that are powered on together send about 300 messages per second for a few seconds.
  constructor(limits: RateLimits = { total: 600, perSender: 40 }) {
    this.#limits = limits;
  }

  /** @param now milliseconds on a monotonic clock */
  admit(address: string, now: number): boolean {
    if (now - this.#since >= SECOND_MS) {
      this.#since = now;
      this.#total = 0;
      this.#counts.fill(0);
    }
    const slot = slotOf(address);
    const count = this.#counts[slot] ?? 0;
    if (this.#total >= this.#limits.total || count >= this.#limits.perSender) return false;
    this.#total++;
    this.#counts[slot] = count + 1;
    return true;
  }
}

function slotOf(address: string): number {
  let hash = 0;
  for (let i = 0; i < address.length; i++) hash = (hash * 31 + address.charCodeAt(i)) | 0;
  return (hash >>> 0) % SLOTS;
}
