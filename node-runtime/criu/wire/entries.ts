import { IMAGE_MAGIC } from './encode.ts';
import { damagedImage } from './protobuf.ts';

/** Two magic numbers before the entries. */
const MAGIC_BYTES = 8;

/** What stands before the messages of a CRIU image. */
export function imageHead(image: Buffer): Buffer {
  return image.subarray(0, MAGIC_BYTES);
}

/**
 * The messages of a CRIU image, each behind its length: views, not copies. Images of CRIU's first version begin with one number, and
 * would mean something else to it than is read here.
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
