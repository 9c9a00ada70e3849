// AbortController and AbortSignal. The packages that offer them lack `reason`, `any` and `timeout`.
import { nextTick, Timer, timerDelay } from './loop.ts';

type Listener = (event: { readonly type: 'abort'; readonly target: EngineAbortSignal }) => void;

/** Keeps a signal of `any` alive while it has listeners. Its sources refer to it only weakly. */
const listening = new Set<EngineAbortSignal>();

function namedError(name: string, message: string): Error {
  return Object.assign(new Error(message), { name });
}

export class EngineAbortSignal {
  aborted = false;
  reason: unknown;
  readonly #listeners = new Set<Listener>();
  readonly #dependents = new Set<WeakRef<EngineAbortSignal>>();
  #sources: readonly EngineAbortSignal[] = [];
  #pruneAtSize = 16;

  static abort(reason?: unknown): EngineAbortSignal {
    const signal = new EngineAbortSignal();
    signal.trigger(reason);
    return signal;
  }

  static timeout(ms: number): EngineAbortSignal {
    const signal = new EngineAbortSignal();
    const expire = () => signal.trigger(namedError('TimeoutError', 'The operation was aborted due to timeout'));
    new Timer(expire, timerDelay(ms), false).unref();
    return signal;
  }

  static any(sources: readonly EngineAbortSignal[]): EngineAbortSignal {
    const first = sources.find((source) => source.aborted);
    if (first) return EngineAbortSignal.abort(first.reason);
    const signal = new EngineAbortSignal();
    signal.#sources = [...sources];
    for (const source of sources) source.#addDependent(signal);
    return signal;
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }

  addEventListener(_type: 'abort', listener: Listener): void {
    if (this.aborted) return;
    this.#listeners.add(listener);
    if (this.#sources.length > 0) listening.add(this);
  }

  removeEventListener(_type: 'abort', listener: Listener): void {
    this.#listeners.delete(listener);
    if (this.#listeners.size === 0) listening.delete(this);
  }

  /** Marks all dependent signals before any listener runs, as the DOM standard requires. */
  trigger(reason: unknown = namedError('AbortError', 'This operation was aborted')): void {
    for (const signal of this.#mark(reason)) signal.#notify();
  }

  #mark(reason: unknown): EngineAbortSignal[] {
    if (this.aborted) return [];
    this.aborted = true;
    this.reason = reason;
    const dependents = [...this.#dependents].flatMap((reference) => reference.deref() ?? []);
    return [this, ...dependents.flatMap((signal) => signal.#mark(reason))];
  }

  #notify(): void {
    for (const listener of this.#listeners) {
      try {
        listener({ type: 'abort', target: this });
      } catch (error) {
        nextTick(() => {
          throw error;
        });
      }
    }
    this.#listeners.clear();
    this.#dependents.clear();
    listening.delete(this);
  }

  #addDependent(signal: EngineAbortSignal): void {
    this.#dependents.add(new WeakRef(signal));
    if (this.#dependents.size < this.#pruneAtSize) return;
    for (const reference of this.#dependents)
      if (reference.deref()?.aborted !== false) this.#dependents.delete(reference);
    this.#pruneAtSize = 16 + 2 * this.#dependents.size;
  }
}

export class EngineAbortController {
  readonly signal = new EngineAbortSignal();

  abort(reason?: unknown): void {
    this.signal.trigger(reason);
  }
}
