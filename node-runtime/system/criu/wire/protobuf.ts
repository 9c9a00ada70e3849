// Reads the protobuf wire format without a schema. It reports duplicate fields and byte offsets, which the image
// checks and the in-place patches need.
import { PlumpError } from '../../../common/base/errors.ts';

/** One field of a protobuf message. */
export interface Field {
  readonly number: number;
  /** The value of a varint, fixed32 or fixed64 field. */
  readonly value?: bigint;
  /** The content of a length-delimited field: a string, bytes or a nested message. */
  readonly bytes?: Buffer;
  /** The offset of the field's value in the message. */
  readonly offset: number;
  /** The offset of the first byte after the field. */
  readonly end: number;
}

const MAX_VARINT_BYTES = 10;

/** Returns the fields of a message in order. @throws PlumpError PLUMP_PROTOCOL if the message is malformed */
export function readFields(message: Buffer): Field[] {
  const fields: Field[] = [];
  for (let at = 0; at < message.length; ) {
    const tag = readVarint(message, at);
    const field = readValue(message, Number(tag.value >> 3n), Number(tag.value & 7n), tag.end);
    fields.push(field);
    at = field.end;
  }
  return fields;
}

export function findField(message: Buffer, number: number): Field | undefined {
  return readFields(message).find((field) => field.number === number);
}

/** Returns a copy of the message with `encoded` in place of this field. */
export function withField(message: Buffer, number: number, encoded: Buffer): Buffer {
  return Buffer.concat(
    readFields(message).map((field, index, all) =>
      field.number === number ? encoded : message.subarray(all[index - 1]?.end ?? 0, field.end),
    ),
  );
}

function readValue(message: Buffer, number: number, wireType: number, at: number): Field {
  if (wireType === 0) {
    const { value, end } = readVarint(message, at);
    return { number, value, offset: at, end };
  }
  if (wireType === 2) {
    const length = readVarint(message, at);
    const end = length.end + Number(length.value);
    if (end > message.length) throw damagedImage();
    return { number, bytes: message.subarray(length.end, end), offset: length.end, end };
  }
  const size = wireType === 1 ? 8 : wireType === 5 ? 4 : 0;
  if (size === 0 || at + size > message.length) throw damagedImage();
  const value = size === 8 ? message.readBigUInt64LE(at) : BigInt(message.readUInt32LE(at));
  return { number, value, offset: at, end: at + size };
}

function readVarint(message: Buffer, at: number): { value: bigint; end: number } {
  let value = 0n;
  for (let i = 0; i < MAX_VARINT_BYTES; i++) {
    const byte = message[at + i];
    if (byte === undefined) break;
    value |= BigInt(byte & 0x7f) << BigInt(7 * i);
    if (byte < 0x80) return { value, end: at + i + 1 };
  }
  throw damagedImage();
}

/** The error for bytes that CRIU cannot have written. */
export function damagedImage(): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', 'a CRIU image is damaged');
}
