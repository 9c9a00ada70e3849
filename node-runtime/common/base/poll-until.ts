// Repeats a check or an operation until a deadline. The time that the calls themselves take counts towards it.
import { type Clock, sleep } from './clock.ts';

export interface Polling {
  readonly clock: Clock;
  readonly intervalMs: number;
  /** No call begins after this time. There is no limit without it. */
  readonly timeoutMs?: number;
  /** Ends the wait with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

type Unfinished = undefined | false;

/** Returns the check's first result other than undefined and false, or undefined after a last check at the deadline. */
export async function pollUntil<T>(
  check: () => T | Unfinished | Promise<T | Unfinished>,
  { clock, intervalMs, timeoutMs = Number.POSITIVE_INFINITY, signal }: Polling,
): Promise<T | undefined> {
  const deadline = clock.now() + timeoutMs;
  for (;;) {
    const result = await check();
    if (result !== undefined && result !== false) return result;
    const remainingMs = deadline - clock.now();
    if (remainingMs <= 0) return undefined;
    await sleep(clock, Math.min(intervalMs, remainingMs), signal);
  }
}

/** Repeats an operation while `mayRetry` accepts its error. @throws the last error */
export async function retryUntil<T>(
  operation: () => Promise<T>,
  mayRetry: (error: unknown) => boolean,
  polling: Polling,
): Promise<T> {
  let lastError: unknown;
  const attempt = async () => {
    try {
      return { value: await operation() };
    } catch (error) {
      if (!mayRetry(error)) throw error;
      lastError = error;
      return undefined;
    }
  };
  const result = await pollUntil(attempt, polling);
  if (result === undefined) throw lastError;
  return result.value;
}
