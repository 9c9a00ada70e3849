// Derives the overlay's IPv6 prefix from the cluster secret, and a member's address from its key.
import { createHash } from 'node:crypto';
import { deriveKey } from '../derive-key.ts';

/** Length of the cluster's prefix: all members are neighbours in one /64. */
export const OVERLAY_PREFIX_LENGTH = 64;

/** Every gossiped entry and announcement is checked against its address, and a 586 needs long to derive one. */
const addresses = new Map<string, string>();
const MAX_CACHED_ADDRESSES = 4096;

/** Whether a text is a WireGuard key: 32 bytes in canonical base64. */
export function isWireGuardKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text);
}

/** The cluster's unique local prefix (RFC 4193: fd and 40 bits), first four groups: `fd12:3456:789a:0`. */
export function overlayPrefix(secret: Uint8Array): string {
  const bits = deriveKey(secret, 'plumpos prefix v1').toString('hex');
  return `fd${bits.slice(0, 2)}:${bits.slice(2, 6)}:${bits.slice(6, 10)}:0`;
}

/**
 * The overlay address of a WireGuard public key (base64): the prefix, followed by 64 bits of the key's hash. WireGuard
 * lets only the holder of the key use this address, so the address authenticates the sender.
 */
export function overlayAddress(prefix: string, publicKey: string): string {
  const key = `${prefix} ${publicKey}`;
  const known = addresses.get(key);
  if (known !== undefined) return known;
  const hash = createHash('sha256').update(Buffer.from(publicKey, 'base64')).digest('hex').slice(0, 16);
  const address = canonical(`${prefix}:${hash.match(/.{4}/g)?.join(':')}`);
  if (addresses.size >= MAX_CACHED_ADDRESSES) addresses.clear();
  addresses.set(key, address);
  return address;
}

/** Formats an address as the kernel does (RFC 5952), so that addresses can be compared as strings. */
function canonical(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}

/** The 64 bits of an address from {@link overlayAddress} that are derived from the key. */
export function overlayBits(address: string): bigint {
  const [head = '', tail = ''] = address.split('::');
  const groups = (text: string) => text.split(':').filter(Boolean);
  const zeros = address.includes('::') ? 8 - groups(head).length - groups(tail).length : 0;
  const all = [...groups(head), ...Array.from({ length: zeros }, () => '0'), ...groups(tail)];
  return all.slice(4).reduce((bits, group) => (bits << 16n) | BigInt(`0x${group}`), 0n);
}
