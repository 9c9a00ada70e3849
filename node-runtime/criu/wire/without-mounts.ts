import { imageMessage } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { readFields } from './protobuf.ts';

/** mnt_entry.mountpoint (mnt.proto). */
const MOUNTPOINT = 7;

/** A mountpoints-*.img without the mounts at these paths (bytes, a character each): whoever is restored does not have them. */
export function withoutMounts(image: Buffer, paths: ReadonlySet<string>): Buffer {
  const isKept = (entry: Buffer) => {
    const path = readFields(entry).find((field) => field.number === MOUNTPOINT)?.bytes;
    return path === undefined || !paths.has(path.toString('latin1'));
  };
  return Buffer.concat([imageHead(image), ...imageEntries(image).filter(isKept).flatMap(imageMessage)]);
}
