// Encodes CRIU's image files and the protobuf fields in them.
/** The first of the two magic numbers that begin every image except inventory.img. */
export const IMAGE_MAGIC = 0x5456_4319;

/** Encodes a protobuf field with an unsigned integer value. */
export function varintField(number: number, value: bigint): Buffer {
  return Buffer.from([...varint(BigInt(number) << 3n), ...varint(value)]);
}

/** Encodes a length-delimited protobuf field. */
export function bytesField(number: number, bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from([...varint((BigInt(number) << 3n) | 2n), ...varint(BigInt(bytes.length))]), bytes]);
}

/** Encodes an image: two magic numbers followed by length-prefixed messages. */
export function imageOf(magic: number, messages: readonly Buffer[]): Buffer {
  return Buffer.concat([uint32s(IMAGE_MAGIC, magic), ...messages.flatMap(imageMessage)]);
}

/** Prefixes a message with its length. */
export function imageMessage(message: Buffer): Buffer[] {
  return [uint32s(message.length), message];
}

function varint(value: bigint): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return [...bytes, Number(rest)];
}

function uint32s(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  values.forEach((value, index) => bytes.writeUInt32LE(value, 4 * index));
  return bytes;
}
