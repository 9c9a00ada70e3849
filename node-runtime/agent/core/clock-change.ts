// Decides how a node corrects its wall clock, given its measured offset from a head's clock.

/** One measurement of another member's clock. */
export interface ClockSample {
  /** The remote clock minus the local one, assuming that it was read halfway through the round trip (RFC 5905 §8). */
  readonly offsetMs: number;
  /** The error of the offset is at most half of this. */
  readonly roundTripMs: number;
}

/** Smaller offsets are not corrected. */
const TOLERANCE_MS = 20;
/** Slewing corrects 0.5 ms per second, so larger offsets would take too long. */
const MAX_SLEWED_MS = 500;
/**
 * From this offset on, the member rejoins with a new key. WireGuard rejects a handshake whose timestamp is older than
 * the previous one, so no peer would hear the member after a long step back. Its advertised boot time is also wrong.
 */
const REJOIN_OFFSET_MS = 60_000;

/** The correction to apply. `step anew` also makes the member rejoin with a new key. */
export type ClockChange = 'nothing' | 'slew' | 'step' | 'step anew';

/** Returns the sample with the shortest round trip, which is the most accurate. */
export function bestSample(samples: readonly ClockSample[]): ClockSample | undefined {
  return samples.toSorted((a, b) => a.roundTripMs - b.roundTripMs)[0];
}

/** Chooses the correction for a measured offset. */
export function clockChange({ offsetMs, roundTripMs }: ClockSample): ClockChange {
  const distanceMs = Math.abs(offsetMs);
  if (distanceMs <= Math.max(TOLERANCE_MS, roundTripMs / 2)) return 'nothing';
  if (distanceMs <= MAX_SLEWED_MS) return 'slew';
  return distanceMs < REJOIN_OFFSET_MS ? 'step' : 'step anew';
}
