// The timing rules of discovery: when to announce, when to answer a search, and when to fall back to broadcast.

/** The times of a NIC's first announcements. Single packets get lost while switches and neighbours are starting. */
export const FIRST_ANNOUNCEMENTS_MS: readonly number[] = [0, 300, 1000, 3000];

const MIN_INTERVAL_MS = 10_000;
const MAX_INTERVAL_MS = 600_000;
/** The target rate of announcements per second on a segment, for all members together. */
const SEGMENT_RATE = 1;
/** About this many members answer a search, or all in a smaller cluster. Gossip supplies the rest. */
const TARGET_RESPONDERS = 16;
/** Answers are spread over this time per answering member. It is short, so that a second member is found at once. */
const ANSWER_SPREAD_MS = 20;
/** If no multicast arrives within this time after a NIC starts, the segment is assumed to filter it. */
const MULTICAST_GRACE_MS = 2500;

/** Returns the ms until the next announcement, with ±10 % jitter against synchronisation. `random` is in [0, 1). */
export function announceIntervalMs(members: number, random: number): number {
  const baseMs = Math.min(Math.max(MIN_INTERVAL_MS, (members / SEGMENT_RATE) * 1000), MAX_INTERVAL_MS);
  return baseMs * (0.9 + 0.2 * random);
}

/**
 * Returns the delay before answering a search, or undefined to leave the answer to other members.
 * @param random two independent numbers in [0, 1)
 */
export function answerDelayMs(members: number, random: readonly [number, number]): number | undefined {
  if (random[0] >= TARGET_RESPONDERS / Math.max(members, 1)) return undefined;
  return random[1] * ANSWER_SPREAD_MS * Math.min(Math.max(members, 1), TARGET_RESPONDERS);
}

/** Returns the time after which a segment counts as silent: three consecutive announcements were missed. */
export function silenceMs(members: number): number {
  return 3.5 * announceIntervalMs(members, 1);
}

/** When a NIC started and when it last heard a member, in milliseconds on one clock. */
export interface LastHeard {
  readonly started: number;
  readonly multicast: number | undefined;
  readonly broadcast: number | undefined;
}

/**
 * Decides whether a NIC also sends its announcements as limited broadcasts. It does so while it hears no multicast, and
 * while another member broadcasts. That member may not hear our multicasts, as filters can be asymmetric.
 */
export function needsBroadcast(heard: LastHeard, members: number, now: number): boolean {
  const timeoutMs = silenceMs(members);
  const hearsNoMulticast =
    heard.multicast === undefined ? now - heard.started >= MULTICAST_GRACE_MS : now - heard.multicast > timeoutMs;
  return hearsNoMulticast || (heard.broadcast !== undefined && now - heard.broadcast <= timeoutMs);
}
