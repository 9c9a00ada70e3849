// Decides when a host kills a guest on its own: its reservation was never used, or its home has been silent too long.

/** The state and ages of a guest. */
export interface GuestAges {
  readonly state: string;
  /** How long its home may be silent. It is undefined until the job's specification has arrived. */
  readonly orphanMs: number | undefined;
  /** Time since the reservation was made or last renewed. */
  readonly heldMs: number;
  /** Infinity if home has left or rebooted, and 0 if home is this member. */
  readonly homeSilentMs: number;
}

/** How long an unused reservation lasts. It also replaces `orphanMs` while that is unknown. */
const RESERVATION_TTL_MS = 120_000;

/** Returns true if the host should kill this guest. */
export function isAbandoned(ages: GuestAges): boolean {
  return (ages.state === 'reserved' && ages.heldMs > RESERVATION_TTL_MS) || hasWaitedTooLong(ages);
}

/** Returns true if home has been silent for longer than this guest may wait. */
export function hasWaitedTooLong({ orphanMs, homeSilentMs }: GuestAges): boolean {
  return homeSilentMs > (orphanMs ?? RESERVATION_TTL_MS);
}
