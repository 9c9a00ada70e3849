// A reference to a service that starts after the one that uses it.

export class Late<T> {
  readonly #name: string;
  #value: T | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  set(value: T): T {
    return (this.#value = value);
  }

  /** @throws if it is used during the start, before it is set */
  readonly get = (): T => {
    if (this.#value === undefined) throw new Error(`the ${this.#name} has not started yet`);
    return this.#value;
  };
}
