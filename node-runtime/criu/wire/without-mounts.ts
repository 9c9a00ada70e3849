// Removes mounts from an image, so that the restored job does not have them.
import { imageMessage } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { readFields } from './protobuf.ts';

/** Field number of mnt_entry.mountpoint (mnt.proto). */
const MOUNTPOINT = 7;

/** Returns a copy of a mountpoints-*.img without the mounts at these paths (latin1, one character per byte). */
export function withoutMounts(image: Buffer, paths: ReadonlySet<string>): Buffer {
  const isKept = (entry: Buffer) => {
    const path = readFields(entry).find((field) => field.number === MOUNTPOINT)?.bytes;
    return path === undefined || !paths.has(path.toString('latin1'));
  };
  return Buffer.concat([imageHead(image), ...imageEntries(image).filter(isKept).flatMap(imageMessage)]);
}
