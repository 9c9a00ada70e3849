// Adds timeouts to an asynchronous stream.
import { PlumpError } from './errors.ts';

export interface TimeoutOptions {
  /** The maximum wait for the next chunk. */
  readonly idleMs: number;
  /** The maximum time for the whole stream. The default is no limit. */
  readonly totalMs?: number;
  /** Cancels the reading. */
  readonly signal?: AbortSignal;
}

/**
 * Yields the stream's chunks, but fails if the sender stalls. It stops reading after an error, and the caller must
 * close the stream.
 * @throws PlumpError PLUMP_TIMEOUT, or the signal's reason.
 */
export async function* withIdleTimeout<T>(
  stream: AsyncIterable<T>,
  { idleMs, totalMs = Infinity, signal }: TimeoutOptions,
): AsyncGenerator<T> {
  const chunks = stream[Symbol.asyncIterator]();
  const deadline = performance.now() + totalMs;
  for (;;) {
    signal?.throwIfAborted();
    const failure = Promise.withResolvers<never>();
    const abort = () => failure.reject(signal?.reason as Error);
    const remainingMs = deadline - performance.now();
    const reason = idleMs <= remainingMs ? `no data for ${idleMs / 1000} s` : `not complete after ${totalMs / 1000} s`;
    const onTimeout = () => failure.reject(new PlumpError('PLUMP_TIMEOUT', `stream timed out: ${reason}`));
    const timer = setTimeout(onTimeout, Math.max(0, Math.min(idleMs, remainingMs)));
    signal?.addEventListener('abort', abort, { once: true });
    try {
      const next = await Promise.race([chunks.next(), failure.promise]);
      if (next.done) return;
      yield next.value;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }
}
