// A queue in which groups take turns, such as the batches of one user.

interface Group<T> {
  readonly name: string;
  /** In order of arrival. */
  readonly items: Set<T>;
  /** It has had a turn, and no new group has gone ahead of it since. */
  yields: boolean;
}

/** Each group keeps its own order. A new group goes ahead of those that have had a turn, but each yields only once. */
export class Turns<T> implements Iterable<T> {
  /** The next turn belongs to the first. */
  readonly #groups: Group<T>[] = [];
  readonly #groupOf = new Map<T, Group<T>>();

  get size(): number {
    return this.#groupOf.size;
  }

  has(item: T): boolean {
    return this.#groupOf.has(item);
  }

  /** @param hasHadTurn for a new group, whether it has been served without waiting */
  add(item: T, name: string, hasHadTurn = false): void {
    let group = this.#groups.find((each) => each.name === name);
    if (group === undefined) {
      group = { name, items: new Set(), yields: hasHadTurn };
      const at = this.#groups.findLastIndex(({ yields }) => !yields) + 1;
      for (const overtaken of this.#groups.slice(at)) overtaken.yields = false;
      this.#groups.splice(at, 0, group);
    }
    group.items.add(item);
    this.#groupOf.set(item, group);
  }

  /** Removes an item without using its group's turn. */
  delete(item: T): void {
    const group = this.#groupOf.get(item);
    this.#groupOf.delete(item);
    group?.items.delete(item);
    if (group?.items.size === 0) this.#groups.splice(this.#groups.indexOf(group), 1);
  }

  /** Removes an item that has had its turn, and sends its group to the back. */
  take(item: T): void {
    const group = this.#groupOf.get(item);
    if (group === undefined) return;
    group.yields = true;
    this.#groups.push(...this.#groups.splice(this.#groups.indexOf(group), 1));
    this.delete(item);
  }

  /** Yields the items in the order of their turns. */
  *[Symbol.iterator](): Generator<T> {
    // An array's iterator also visits what is appended meanwhile.
    const pending = this.#groups.map(({ items }) => items.values());
    for (const items of pending) {
      const next = items.next();
      if (next.done === true) continue;
      yield next.value;
      pending.push(items);
    }
  }
}
