// Memoises an asynchronous value.

/** Loads a value once and caches it until `forget` is called. A failure is not cached. */
export class AsyncMemo<T> {
  readonly #ask: () => Promise<T>;
  #known: Promise<T> | undefined;

  constructor(ask: () => Promise<T>) {
    this.#ask = ask;
  }

  get(): Promise<T> {
    if (this.#known) return this.#known;
    const asked = this.#ask();
    this.#known = asked;
    asked.catch(() => {
      if (this.#known === asked) this.#known = undefined;
    });
    return asked;
  }

  forget(): void {
    this.#known = undefined;
  }
}
