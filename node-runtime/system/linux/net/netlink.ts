// Encodes netlink(7) messages and their attributes for a little-endian machine.

/** The size of a `struct nlmsghdr`. */
export const NETLINK_HEADER_BYTES = 16;
export const NLM_F = {
  ack: 4,
  replace: 0x100,
  exclusive: 0x200,
  dump: 0x300,
  create: 0x400,
  append: 0x800,
} as const;
export const NLA_F_NESTED = 0x8000;
const NLM_F_REQUEST = 1;
const ATTRIBUTE_HEADER_BYTES = 4;

/** Rounds a length up to the alignment of messages and attributes. */
export function aligned(length: number): number {
  return (length + 3) & ~3;
}

/** A request with its `struct nlmsghdr`. */
export function encodeRequest(type: number, flags: number, sequence: number, ...body: Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(NETLINK_HEADER_BYTES), ...body]);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt16LE(type, 4);
  bytes.writeUInt16LE(flags | NLM_F_REQUEST, 6);
  bytes.writeUInt32LE(sequence, 8);
  return bytes;
}

/** A `struct nlattr` with its payload and padding. A string gets a final NUL. */
export function encodeAttribute(type: number, ...payload: (Buffer | string)[]): Buffer {
  const parts = payload.map((part) => (typeof part === 'string' ? Buffer.from(`${part}\0`) : part));
  const length = parts.reduce((sum, part) => sum + part.length, ATTRIBUTE_HEADER_BYTES);
  const header = Buffer.allocUnsafe(ATTRIBUTE_HEADER_BYTES);
  header.writeUInt16LE(length, 0);
  header.writeUInt16LE(type, 2);
  return Buffer.concat([header, ...parts], aligned(length));
}

/** Returns the payloads of all attributes of one type. */
export function attributesOf(bytes: Buffer | undefined, type: number): Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; bytes && at + ATTRIBUTE_HEADER_BYTES <= bytes.length; ) {
    const length = bytes.readUInt16LE(at);
    if ((bytes.readUInt16LE(at + 2) & ~NLA_F_NESTED) === type)
      found.push(bytes.subarray(at + ATTRIBUTE_HEADER_BYTES, at + length));
    at += Math.max(ATTRIBUTE_HEADER_BYTES, aligned(length));
  }
  return found;
}

export function ipv4Bytes(address: string): Buffer {
  return Buffer.from(address.split('.').map(Number));
}

/** Returns an empty buffer if the text is not an IPv6 address. */
export function ipv6Bytes(address: string): Buffer {
  const [head = '', tail = ''] = address
    .split('::')
    .map((half) => half.replace(/([^:]+):?/g, (_, group: string) => group.padStart(4, '0')));
  const hex = address.includes('::') ? head + tail.padStart(32 - head.length, '0') : head;
  return Buffer.from(/^[0-9a-f]{32}$/.test(hex) ? hex : '', 'hex');
}
