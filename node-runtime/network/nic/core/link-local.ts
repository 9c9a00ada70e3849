// Derives link-local address candidates from a MAC address.

/**
 * Returns candidate number `attempt` in 169.254.1.0 to 169.254.254.255 (RFC 3927 §2.1). It depends only on the MAC, so
 * a machine gets the same address again.
 */
export function linkLocalCandidate(mac: string, attempt: number): string {
  let state = attempt + 1;
  for (const byte of mac.split(':')) state = (Math.imul(state, 31) + Number.parseInt(byte, 16)) >>> 0;
  // One round of a 32-bit hash, so that consecutive MACs do not get consecutive addresses.
  state = Math.imul(state ^ (state >>> 16), 0x45d9f3b) >>> 0;
  state = (state ^ (state >>> 16)) >>> 0;
  return `169.254.${1 + (state % 254)}.${(state >>> 8) % 256}`;
}
