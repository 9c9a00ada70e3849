// The retransmission and backoff times of the DHCP client.

/**
 * The delays of one round, in seconds. RFC 2131 §4.1 gives 4, 8, 16 … 64 as an example for the Ethernet of 1997; PCs
 * that boot together today are served faster.
 */
const ROUND_SECONDS = [1, 2, 4, 8] as const;
const JITTER_SECONDS = 0.5;

/** The number of transmissions in a round. The round ends after the delay that follows the last one. */
export const SENDS_IN_ROUND = ROUND_SECONDS.length;

/** Returns the delay in ms after transmission `n` (from 0). The jitter spreads clients that started together. */
export function waitAfterSend(n: number, random: () => number): number {
  const seconds = ROUND_SECONDS[Math.min(n, SENDS_IN_ROUND - 1)] as number;
  return 1000 * (seconds + JITTER_SECONDS * (2 * random() - 1));
}

/** Returns the delay in ms after a round that brought no offer. */
export function waitBetweenRounds(random: () => number): number {
  return 1000 * (10 + 10 * random());
}

const MIN_RENEW_RETRY_MS = 60_000;

/**
 * Returns the delay in ms before the next attempt to renew or rebind: half of the remaining time, but at least a minute
 * (RFC 2131 §4.4.5). For short leases the minimum shrinks, down to one second. Returns undefined if too little time
 * remains for another attempt.
 */
export function waitWhileExtending(leftMs: number, leaseSeconds: number): number | undefined {
  const minMs = Math.max(1000, Math.min(MIN_RENEW_RETRY_MS, leaseSeconds * 50));
  return leftMs / 2 >= minMs ? leftMs / 2 : leftMs > minMs ? minMs : undefined;
}
