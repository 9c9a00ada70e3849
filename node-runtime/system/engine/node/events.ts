// node:events: the `events` package, with a `once` that can be aborted.
import EventEmitter from 'events/events.js';
import { abortError } from '../errors.ts';

export { EventEmitter };

export function once(
  emitter: EventEmitter,
  name: string,
  { signal }: { signal?: AbortSignal } = {},
): Promise<unknown[]> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortError(signal);
    const removeListeners = () => {
      emitter.off(name, happened).off('error', failed);
      signal?.removeEventListener('abort', aborted);
    };
    const happened = (...args: unknown[]) => (removeListeners(), resolve(args));
    const failed = (error: Error) => (removeListeners(), reject(error));
    const aborted = () => failed(abortError(signal as AbortSignal));
    emitter.on(name, happened);
    if (name !== 'error') emitter.on('error', failed);
    signal?.addEventListener('abort', aborted);
  });
}
