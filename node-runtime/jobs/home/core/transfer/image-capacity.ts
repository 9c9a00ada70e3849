// Estimates how much memory the target must reserve for a job's checkpoint images.

/** The allowance for CRIU's images other than memory pages. */
const TABLES_BYTES = 4 * 2 ** 20;
/** The fraction by which the job may grow before it is frozen. */
const GROWTH = 1 / 8;

export function imageCapacity(memoryBytes: number): number {
  return Math.ceil(memoryBytes * (1 + GROWTH)) + TABLES_BYTES;
}
