// Slows periodic work down on a slow PC, where it would otherwise take much of the CPU.

/** How often some work should run, and what it may cost. */
export interface Pace {
  readonly intervalMs: number;
  readonly maxIntervalMs: number;
  /** The fraction of the time that the work may take. */
  readonly share: number;
}

/** Returns the delay before the next run. @param tookMs the duration of the last run */
export function pacedDelayMs({ intervalMs, maxIntervalMs, share }: Pace, tookMs: number): number {
  return Math.min(maxIntervalMs, Math.max(intervalMs, tookMs / share));
}
