/** Another clock beside ours, asked once. */
export interface ClockSample {
  /** Theirs minus ours, as if the answer had been given half way (RFC 5905 §8). */
  readonly offsetMs: number;
  /** Between question and answer: half of it is as much as the offset may be wrong. */
  readonly roundTripMs: number;
}

/** Nobody notices less. */
const FINE_MS = 20;
/** More would take hours at half a millisecond a second. */
const MAX_SLEWED_MS = 500;
/**
 * WireGuard takes no handshake that is older than the last one: after a long step back nobody would hear this member. And what it told of
 * its boot is wrong.
 */
const STRANGE_MS = 60_000;

/** What becomes of our clock. `anew`: this member comes back as another one, with a new key. */
export type ClockChange = 'nothing' | 'slew' | 'step' | 'step anew';

/** Of several answers the one that was given fastest tells best. */
export function bestSample(samples: readonly ClockSample[]): ClockSample | undefined {
  return samples.toSorted((a, b) => a.roundTripMs - b.roundTripMs)[0];
}

/** What is to be done about a difference. Pure. */
export function clockChange({ offsetMs, roundTripMs }: ClockSample): ClockChange {
  const off = Math.abs(offsetMs);
  if (off <= Math.max(FINE_MS, roundTripMs / 2)) return 'nothing';
  if (off <= MAX_SLEWED_MS) return 'slew';
  return off < STRANGE_MS ? 'step' : 'step anew';
}
