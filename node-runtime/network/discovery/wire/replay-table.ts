// Rejects replayed SSDP messages by their boot ID and sequence number.

/**
 * Stores the highest sequence number of each boot ID, so that a message is accepted only once. When the table is full,
 * the boot ID that has been silent longest is evicted. Only verified messages are stored, so outsiders cannot evict
 * members. Messages of an evicted sender can be replayed, which yields only a useless hint.
 */
export class ReplayTable {
  readonly #highest = new Map<string, number>();
  readonly #capacity: number;

  constructor(capacity = 16_384) {
    this.#capacity = capacity;
  }

  /** Records the sequence number, and returns whether it was new for this boot ID. */
  accept(bootId: string, seq: number): boolean {
    if (seq <= (this.#highest.get(bootId) ?? 0)) return false;
    this.#highest.delete(bootId);
    this.#highest.set(bootId, seq);
    if (this.#highest.size > this.#capacity) this.#evictOldest();
    return true;
  }

  /** The number of boot IDs in the table. */
  get size(): number {
    return this.#highest.size;
  }

  #evictOldest(): void {
    for (const bootId of this.#highest.keys()) {
      this.#highest.delete(bootId);
      return;
    }
  }
}
