// Splits a CRIU image file into its length-prefixed protobuf messages.
import { IMAGE_MAGIC } from './encode.ts';
import { damagedImage } from './protobuf.ts';

/** Two magic numbers precede the entries. */
const MAGIC_BYTES = 8;

/** Returns the magic numbers of an image. */
export function imageHead(image: Buffer): Buffer {
  return image.subarray(0, MAGIC_BYTES);
}

/**
 * Returns the messages of an image as views into its buffer. The version 1 format, which has a single magic number, is
 * rejected, because CRIU would parse such a file differently than this function does.
 * @throws PlumpError PLUMP_PROTOCOL
 */
export function imageEntries(image: Buffer): Buffer[] {
  if (image.length < MAGIC_BYTES || image.readUInt32LE(0) !== IMAGE_MAGIC) throw damagedImage();
  const entries: Buffer[] = [];
  for (let at = MAGIC_BYTES; at < image.length; ) {
    const end = at + 4 > image.length ? Infinity : at + 4 + image.readUInt32LE(at);
    if (end > image.length) throw damagedImage();
    entries.push(image.subarray(at + 4, end));
    at = end;
  }
  return entries;
}
