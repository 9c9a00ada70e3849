// Memoises an asynchronous value.

/** Loads a value once and caches it until `forget` is called. A failure is not cached. */
export class AsyncMemo<T> {
  readonly #load: () => Promise<T>;
  #cached: Promise<T> | undefined;

  constructor(load: () => Promise<T>) {
    this.#load = load;
  }

  get(): Promise<T> {
    if (this.#cached) return this.#cached;
    const loading = this.#load();
    this.#cached = loading;
    loading.catch(() => {
      if (this.#cached === loading) this.#cached = undefined;
    });
    return loading;
  }

  forget(): void {
    this.#cached = undefined;
  }
}
