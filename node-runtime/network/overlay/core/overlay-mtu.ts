// Derives the MTU of the overlay from the MTUs of the NICs.

/** The MTU of a standard Ethernet frame (RFC 894). */
const ETHERNET_MTU = 1500;
/** WireGuard's overhead per packet, large enough for both IPv4 and IPv6. */
const WIREGUARD_BYTES = 80;

/**
 * Returns the overlay's MTU. Any NIC in use may carry the overlay, so the smallest MTU counts. Members need not agree:
 * TCP uses the smaller segment size of its two ends (RFC 9293 §3.7.1), and all our other packets fit a standard frame.
 * For those packets the result is never less than a standard frame allows; WireGuard's outer packets can be fragmented.
 */
export function overlayMtu(nicMtus: readonly number[]): number {
  const smallest = nicMtus.length === 0 ? ETHERNET_MTU : Math.min(...nicMtus);
  return Math.max(ETHERNET_MTU, smallest) - WIREGUARD_BYTES;
}
