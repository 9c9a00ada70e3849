// A minimal change notifier, and waiting for a state without polling it.
import type { Clock } from './clock.ts';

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

interface Limits {
  readonly clock: Clock;
  readonly timeoutMs?: number | undefined;
  /** Ends the wait with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Whoever changes the state calls {@link notify}. */
export class Condition extends Listeners {
  /** Resolves when `isTrue` holds, or at the timeout. Another waiter may have changed the state again by then. */
  async until(isTrue: () => boolean, { clock, timeoutMs, signal }: Limits): Promise<void> {
    if (isTrue()) return;
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const abort = () => reject(signal?.reason);
    using _timer = timeoutMs === undefined ? undefined : clock.after(timeoutMs, resolve);
    using _listener = this.add(() => isTrue() && resolve());
    signal?.addEventListener('abort', abort);
    await promise.finally(() => signal?.removeEventListener('abort', abort));
  }
}
