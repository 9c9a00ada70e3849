// Encodes the attributes of nftables, and the values that it compares and stores.
import { PlumpError } from '../../../../common/base/errors.ts';
import { aligned, encodeAttribute, ipv4Bytes, ipv6Bytes, NLA_F_NESTED } from '../netlink.ts';

const IFNAMSIZ = 16;

/** nft's number and the size in bytes of each data type. The kernel stores the number only for listings. */
export const DATA_TYPES = {
  ipv4_addr: { id: 7, bytes: 4 },
  ipv6_addr: { id: 8, bytes: 16 },
  inet_service: { id: 13, bytes: 2 },
  mark: { id: 19, bytes: 4 },
  ifname: { id: 41, bytes: IFNAMSIZ },
} as const;

/** The type of a concatenation has this many bits for each part. */
export const TYPE_BITS = 6;

/** An attribute with a big-endian 32-bit number, a string or raw bytes. */
export function attribute(type: number, value: number | string | Buffer): Buffer {
  return encodeAttribute(type, typeof value === 'number' ? bigEndian(value, 4) : value);
}

export function nested(type: number, ...attributes: Buffer[]): Buffer {
  return encodeAttribute(type | NLA_F_NESTED, ...attributes);
}

/** An attribute that contains NFTA_DATA_VALUE. */
export function data(type: number, value: Buffer): Buffer {
  return nested(type, attribute(1, value));
}

function padded(bytes: Buffer): Buffer {
  return Buffer.concat([bytes], aligned(bytes.length));
}

export function bigEndian(value: number, length: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value, 0);
  return bytes.subarray(4 - length);
}

/** Encodes an interface name in quotes, an IP address, a mark as 0x and eight digits, or a number of `numberBytes` bytes. */
export function encodeValue(text: string, numberBytes = 2): Buffer {
  const [, name, wildcard] = /^"([^"*]{1,15})(\*)?"$/.exec(text) ?? [];
  if (name !== undefined) return Buffer.from(wildcard ? name : name.padEnd(IFNAMSIZ, '\0'));
  // A mark is in the CPU's byte order.
  if (/^0x[\da-f]{8}$/.test(text)) return Buffer.from(text.slice(2), 'hex').swap32();
  if (/^\d+$/.test(text) && Number(text) < 256 ** numberBytes) return bigEndian(Number(text), numberBytes);
  if (/^\d+(\.\d+){3}$/.test(text)) return ipv4Bytes(text);
  const address = ipv6Bytes(text);
  if (address.length > 0) return address;
  throw unsupported(text);
}

/** Encodes `A` or `A . B`. The parts of a concatenation are padded to whole registers. */
export function encodeKey(text: string): Buffer {
  const parts = text.split(' . ').map((part) => encodeValue(part));
  return Buffer.concat(parts.length > 1 ? parts.map(padded) : parts);
}

/** Formats a key of a set as nft does, except that IPv6 addresses are not shortened. */
export function formatKey(bytes: Buffer, type: number): string {
  const ids: number[] = [];
  for (let rest = type; rest > 0; rest >>= TYPE_BITS) ids.unshift(rest % 2 ** TYPE_BITS);
  let at = 0;
  const parts = ids.map((id) => {
    const size = Object.values(DATA_TYPES).find((one) => one.id === id)?.bytes ?? 0;
    const part = bytes.subarray(at, at + size);
    at += aligned(size);
    if (id === DATA_TYPES.ifname.id) return `"${part.toString('latin1').replaceAll('\0', '')}"`;
    if (id === DATA_TYPES.mark.id) return `0x${part.readUInt32LE(0).toString(16).padStart(8, '0')}`;
    if (id === DATA_TYPES.ipv4_addr.id) return [...part].join('.');
    return id === DATA_TYPES.inet_service.id
      ? part.readUInt16BE(0)
      : part.toString('hex').replace(/(.{4})(?=.)/g, '$1:');
  });
  return parts.join(' . ');
}

export function unsupported(text: string): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', `cannot translate '${text}' for nftables: this member has no nft program`);
}
