// node:timers/promises.
import { abortError } from '../errors.ts';
import { Timer, timerDelay } from '../loop.ts';

interface Options {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

function wait<T>(ms: number, value: T, { signal, ref = true }: Options = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortError(signal);
    const abort = () => (timer.close(), reject(abortError(signal as AbortSignal)));
    const timer = new Timer(() => (signal?.removeEventListener('abort', abort), resolve(value)), ms, false);
    timer.isReferenced = ref;
    signal?.addEventListener('abort', abort);
  });
}

export const setTimeout = <T>(ms?: number, value?: T, options?: Options) => wait(timerDelay(ms), value, options);
export const setImmediate = <T>(value?: T, options?: Options) => wait(0, value, options);
