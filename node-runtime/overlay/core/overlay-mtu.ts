/** Bytes of a packet in an ordinary frame (RFC 894). */
const ETHERNET_MTU = 1500;
/** What WireGuard adds to a packet, over IPv4 or IPv6. */
const WIREGUARD_BYTES = 80;

/**
 * MTU of the overlay on a member whose NICs in use have these. Any of them may carry it, so the least counts. Members need not agree:
 * TCP takes the smaller segments of its two ends (RFC 9293 §3.7.1), and all else of ours fits an ordinary frame. For that reason it
 * is never less than in one: WireGuard's packets may be fragmented.
 */
export function overlayMtu(ofNics: readonly number[]): number {
  const least = ofNics.length === 0 ? ETHERNET_MTU : Math.min(...ofNics);
  return Math.max(ETHERNET_MTU, least) - WIREGUARD_BYTES;
}
