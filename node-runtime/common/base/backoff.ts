// Exponential backoff, shared by everything that retries with a growing delay.

/** The first and the longest delay of a series of retries. */
export interface BackoffPolicy {
  readonly initialMs: number;
  readonly maxMs: number;
}

/**
 * Returns the next retry delay: the initial one, then twice the previous one, up to the maximum.
 * @param previousMs the previous delay, or undefined before the first retry
 * @param weight multiplies the result, for a failure that counts more than an ordinary one
 */
export function nextBackoffMs({ initialMs, maxMs }: BackoffPolicy, previousMs: number | undefined, weight = 1): number {
  return Math.min(maxMs, weight * (previousMs === undefined ? initialMs : 2 * previousMs));
}
