// The queue of updates that are still to be gossiped.
import type { Update } from '../../../common/model/member/gossip-message.ts';

/** Returns how often an update is sent: mult · ⌈log10(n + 1)⌉ (memberlist's `RetransmitMult`). */
export function retransmitLimit(mult: number, members: number): number {
  return mult * Math.ceil(Math.log10(members + 1));
}

/**
 * Orders updates by how rarely they have been sent. A new update about a member replaces the older ones, so the size of
 * the cluster bounds the queue. Only suspicions from different members coexist, because each one counts.
 */
export class GossipQueue {
  /** `#levels[n]` holds the updates that have been sent n times. */
  readonly #levels: Map<string, Update>[] = [];
  readonly #levelOf = new Map<string, number>();
  /** The keys of the queued updates about each member. */
  readonly #about = new Map<string, Set<string>>();

  get size(): number {
    return this.#levelOf.size;
  }

  add(update: Update): void {
    const about = this.#about.get(update.id) ?? new Set();
    for (const key of about) if (update.state !== 'suspect' || !key.endsWith(SUSPICION)) this.#remove(update.id, key);
    this.#put(update, 0);
  }

  /** Returns up to `limit` updates, the least often sent first. */
  pick(limit: number): Update[] {
    const picked: Update[] = [];
    for (const level of this.#levels)
      for (const update of level.values()) {
        if (picked.length === limit) return picked;
        picked.push(update);
      }
    return picked;
  }

  /** Records that these updates were sent once more, and removes those that have reached the limit. */
  sent(updates: readonly Update[], limit: number): void {
    for (const update of updates) {
      const key = keyOf(update);
      const times = this.#levelOf.get(key);
      if (times === undefined || this.#levels[times]?.get(key) !== update) continue;
      if (times + 1 >= limit) this.#remove(update.id, key);
      else this.#put(update, times + 1);
    }
  }

  #put(update: Update, times: number): void {
    const key = keyOf(update);
    this.#remove(update.id, key);
    while (this.#levels.length <= times) this.#levels.push(new Map());
    this.#levels[times]?.set(key, update);
    this.#levelOf.set(key, times);
    this.#about.set(update.id, (this.#about.get(update.id) ?? new Set()).add(key));
  }

  #remove(id: string, key: string): void {
    this.#levels[this.#levelOf.get(key) ?? 0]?.delete(key);
    this.#levelOf.delete(key);
    const about = this.#about.get(id);
    about?.delete(key);
    if (about?.size === 0) this.#about.delete(id);
  }
}

const SUSPICION = ' suspect';

function keyOf(update: Update): string {
  return update.state === 'suspect' ? `${update.id} ${update.by}${SUSPICION}` : update.id;
}
