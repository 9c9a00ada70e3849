// Removes mounts, or their mark as deleted, from an image, so that the restored job does not have them.
import { imageMessage, varintField } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { findField, readFields } from './protobuf.ts';

/** Field numbers of mnt_entry (mnt.proto). */
const MOUNTPOINT = 7;
const DELETED = 16;
const EXTERNAL_KEY = 18;

/** Returns a copy of a mountpoints-*.img without the mounts at these paths (latin1, one character per byte). */
export function withoutMounts(image: Buffer, paths: ReadonlySet<string>): Buffer {
  const isKept = (entry: Buffer) => {
    const path = findField(entry, MOUNTPOINT)?.bytes;
    return path === undefined || !paths.has(path.toString('latin1'));
  };
  return Buffer.concat([imageHead(image), ...imageEntries(image).filter(isKept).flatMap(imageMessage)]);
}

/**
 * Returns a copy of a mountpoints-*.img in which no external mount has a deleted source. CRIU would try to create that
 * source, and fail because the host has mounted it. A source on homefs also counts as deleted once home has renamed it.
 */
export function withoutDeletedSources(image: Buffer): Buffer {
  const repaired = (entry: Buffer) => {
    const numbers = new Set(readFields(entry).map(({ number }) => number));
    // The last of several values of a field counts.
    return numbers.has(DELETED) && numbers.has(EXTERNAL_KEY) ? Buffer.concat([entry, varintField(DELETED, 0n)]) : entry;
  };
  return Buffer.concat([imageHead(image), ...imageEntries(image).map(repaired).flatMap(imageMessage)]);
}
