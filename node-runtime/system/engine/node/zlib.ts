// node:zlib: only the checksum. Compression serves migrations and heads.
import { bytesOf } from './buffer.ts';

const POLYNOMIAL = 0xedb8_8320;

/** CRC-32 as in RFC 1952, without a table, because the inputs are single command lines. */
export function crc32(data: string | Uint8Array, previous = 0): number {
  let crc = ~previous;
  for (const byte of bytesOf(data)) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  }
  return ~crc >>> 0;
}
