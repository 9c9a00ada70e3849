// Builds and inspects the ARP packets of address conflict detection (RFC 5227).
import { addressBytes } from './options.ts';

/** EtherType of ARP. */
export const ARP = 0x0806;
const REQUEST = 1;
/** Hardware type Ethernet, protocol type IPv4, and address lengths of 6 and 4 bytes. */
const HEADER = [0, 1, 8, 0, 6, 4] as const;
const UNSPECIFIED = '0.0.0.0';

/** Builds an ARP probe: a request for `address` with the sender address 0.0.0.0 (RFC 5227 §2.1.1). */
export function arpProbe(mac: string, address: string): Buffer {
  return arpRequest(mac, UNSPECIFIED, address);
}

/** Builds an ARP announcement, which replaces the previous owner in the neighbours' caches (RFC 5227 §2.3). */
export function arpAnnouncement(mac: string, address: string): Buffer {
  return arpRequest(mac, address, address);
}

function arpRequest(mac: string, sender: string, target: string): Buffer {
  const unknownMac = [0, 0, 0, 0, 0, 0];
  return Buffer.from([
    ...HEADER,
    0,
    REQUEST,
    ...macBytes(mac),
    ...addressBytes(sender),
    ...unknownMac,
    ...addressBytes(target),
  ]);
}

/** Returns true if a MAC other than `mac` uses `address` or is probing for it (RFC 5227 §2.1.1). */
export function arpConflict(packet: Buffer, mac: string, address: string): boolean {
  if (!isFromOther(packet, mac)) return false;
  const wanted = Buffer.from(addressBytes(address));
  const probesToo =
    packet.readUInt16BE(6) === REQUEST && packet.readUInt32BE(14) === 0 && packet.subarray(24, 28).equals(wanted);
  return packet.subarray(14, 18).equals(wanted) || probesToo;
}

/** Returns true if a MAC other than `mac` uses `address` (RFC 5227 §2.4). A probe does not count. */
export function arpUses(packet: Buffer, mac: string, address: string): boolean {
  return isFromOther(packet, mac) && packet.subarray(14, 18).equals(Buffer.from(addressBytes(address)));
}

function isFromOther(packet: Buffer, mac: string): boolean {
  const isArp = packet.length >= 28 && packet.subarray(0, HEADER.length).equals(Buffer.from(HEADER));
  return isArp && !packet.subarray(8, 14).equals(Buffer.from(macBytes(mac)));
}

function macBytes(mac: string): number[] {
  return mac.split(':').map((byte) => Number.parseInt(byte, 16));
}
