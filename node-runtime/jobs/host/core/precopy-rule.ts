// Decides whether another round of pre-copy would shorten the pause of a migration.
import { MAX_ROUNDS } from '../../../common/model/job/guest.ts';

/** A finished round. */
export interface Round {
  readonly bytes: number;
  readonly ms: number;
}

/** Less memory than this is sent in about the time for which a round itself freezes the job. */
const MIN_BYTES = 4 * 2 ** 20;
/** A rest that can be sent in this time is left to the final dump. */
const SHORT_MS = 100;
/** If a round leaves more than this share of its own size, the job writes about as fast as the network carries. */
const MAX_SHARE_LEFT = 0.75;

/** @param dirtyBytes the memory that the next round or the final dump would have to send */
export function isRoundWorthwhile(rounds: readonly Round[], dirtyBytes: number): boolean {
  if (dirtyBytes < MIN_BYTES || rounds.length >= MAX_ROUNDS) return false;
  const last = rounds.at(-1);
  if (last === undefined) return true;
  // Small rounds consist mostly of CRIU's fixed time, so the fastest round shows the speed of the network.
  const bytesPerMs = Math.max(...rounds.map(({ bytes, ms }) => bytes / ms));
  return dirtyBytes / bytesPerMs > SHORT_MS && dirtyBytes <= MAX_SHARE_LEFT * last.bytes;
}
