// Slows the whole protocol down while the cluster is overloaded.
//
// In an overload, probes time out, and each suspicion causes gossip and further probes, which add to the load.

/** Answers within this time do not slow the protocol down. */
const NORMAL_ROUND_TRIP_MS = 100;
const MAX_FACTOR = 8;
/** One slow member or one lost datagram must not count as an overload, so the fastest of several answers decides. */
const SAMPLES = 3;
/** The number of probes whose answer still counts, even after their timeout. */
const MAX_PENDING = 16;

/** Measures the round trips of this member's probes. */
export class Pace {
  /** When each recent probe was sent, by its sequence number. */
  readonly #pending = new Map<number, number>();
  #roundTripsMs: readonly number[] = Array.from({ length: SAMPLES }, () => 0);

  /** The factor for all intervals and timeouts. It is 1 unless all recent answers were slow. */
  get factor(): number {
    return Math.min(MAX_FACTOR, Math.max(1, Math.min(...this.#roundTripsMs) / NORMAL_ROUND_TRIP_MS));
  }

  sent(seq: number, now: number): void {
    this.#pending.set(seq, now);
    for (const oldest of this.#pending.keys()) if (this.#pending.size > MAX_PENDING) this.#pending.delete(oldest);
  }

  answered(seq: number, now: number): void {
    const sentAt = this.#pending.get(seq);
    if (sentAt === undefined) return;
    this.#pending.delete(seq);
    this.#roundTripsMs = [...this.#roundTripsMs.slice(1), now - sentAt];
  }
}
