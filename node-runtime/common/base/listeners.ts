// A minimal change notifier.

/** A set of callbacks. Each one stays registered until the value that `add` returned is disposed. */
export class Listeners {
  readonly #all = new Set<() => void>();

  add(changed: () => void): Disposable {
    const own = () => changed();
    this.#all.add(own);
    return { [Symbol.dispose]: () => void this.#all.delete(own) };
  }

  notify(): void {
    for (const changed of this.#all) changed();
  }
}
