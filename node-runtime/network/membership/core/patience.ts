// Lengthens the timeouts for a member that is repeatedly suspected although it is alive.
//
// Each suspicion causes a burst of gossip and probes. For a slow member that burst is the reason for the next
// suspicion, and its jobs starve. Every member sees the refutations, so all of them lengthen their timeouts.

/** A member's recent refutations. */
export interface Refutations {
  readonly count: number;
  /** When `count` was valid. */
  readonly atMs: number;
}

const MAX_PATIENCE = 8;
/** One refutation is forgotten in this time. */
const FORGET_MS = 60_000;

export function withRefutation(before: Refutations | undefined, now: number): Refutations {
  return { count: Math.min(MAX_PATIENCE, countAt(before, now) + 1), atMs: now };
}

/** Returns the factor for the timeouts of a member's probes. A single refutation does not raise it. */
export function patienceFor(refutations: Refutations | undefined, now: number): number {
  return Math.max(1, countAt(refutations, now));
}

function countAt(refutations: Refutations | undefined, now: number): number {
  return refutations === undefined ? 0 : Math.max(0, refutations.count - (now - refutations.atMs) / FORGET_MS);
}
