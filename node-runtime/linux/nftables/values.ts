// Encodes netlink attributes, and the values that nftables compares and stores.
import { PlumpError } from '../../base/errors.ts';

const NLA_F_NESTED = 0x8000;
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
  const payload =
    typeof value === 'number' ? bigEndian(value, 4) : typeof value === 'string' ? Buffer.from(`${value}\0`) : value;
  const header = Buffer.alloc(4);
  header.writeUInt16LE(payload.length + 4, 0);
  header.writeUInt16LE(type, 2);
  return padded(Buffer.concat([header, payload]));
}

export function nested(type: number, ...attributes: Buffer[]): Buffer {
  return attribute(type | NLA_F_NESTED, Buffer.concat(attributes));
}

/** An attribute that contains NFTA_DATA_VALUE. */
export function data(type: number, value: Buffer): Buffer {
  return nested(type, attribute(1, value));
}

/** Returns the payloads of all attributes of one type. */
export function attributesOf(bytes: Buffer | undefined, type: number): Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; bytes && at + 4 <= bytes.length; at += Math.max(4, (bytes.readUInt16LE(at) + 3) & ~3))
    if ((bytes.readUInt16LE(at + 2) & ~NLA_F_NESTED) === type)
      found.push(bytes.subarray(at + 4, at + bytes.readUInt16LE(at)));
  return found;
}

function padded(bytes: Buffer): Buffer {
  return Buffer.concat([bytes, Buffer.alloc(-bytes.length & 3)]);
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
  if (/^\d+(\.\d+){3}$/.test(text)) return Buffer.from(text.split('.').map(Number));
  const [head = '', tail = ''] = text
    .split('::')
    .map((half) => half.replace(/([^:]+):?/g, (_, group: string) => group.padStart(4, '0')));
  const hex = text.includes('::') ? head + tail.padStart(32 - head.length, '0') : head;
  if (/^[0-9a-f]{32}$/.test(hex)) return Buffer.from(hex, 'hex');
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
    at += (size + 3) & ~3;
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
