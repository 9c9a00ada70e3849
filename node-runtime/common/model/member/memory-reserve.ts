// The memory that a host keeps free for itself and does not offer to guests.

const MAX_RESERVE_MB = 48;
const MIN_RESERVE_MB = 4;
/** What the kernel and the agent take. The estimate is low, because a job that could run must not be refused. */
const SYSTEM_USE = { share: 0.01, maxMB: 128 } as const;

/** Rises from the minimum at 45 MB of RAM to the maximum at 192 MB, so that a PC with 64 MB can take a job. */
export function hostReserveMB(totalMB: number): number {
  return Math.min(MAX_RESERVE_MB, Math.max(MIN_RESERVE_MB, Math.round(0.3 * (totalMB - 32))));
}

/** An upper bound for the memory that a job can reserve on an idle member. */
export function maxJobMemoryMB(totalMB: number): number {
  return totalMB - hostReserveMB(totalMB) - Math.min(SYSTEM_USE.maxMB, SYSTEM_USE.share * totalMB);
}
