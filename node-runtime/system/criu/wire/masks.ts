// Gives a job the masks in /proc that its new kernel needs, whichever files the old one had.
import { bytesField, imageMessage, varintField } from './encode.ts';
import { findField, withField } from './protobuf.ts';
import { imageEntries } from './entries.ts';
import { withoutMounts } from './without-mounts.ts';

/** Field numbers of mnt_entry (mnt.proto). */
const [ID, MOUNTPOINT] = [2, 7];

/** Returns a copy of a mountpoints-*.img that masks exactly those of these paths that exist. */
export function withMasks(image: Buffer, paths: readonly string[], exists: (path: string) => boolean): Buffer {
  const entries = imageEntries(image);
  const pathOf = (entry: Buffer) => findField(entry, MOUNTPOINT)?.bytes?.toString('latin1') ?? '';
  // Every kernel has /proc/cmdline, so only a forged image has no mask. The check of the restored job refuses that.
  const model = entries.find((entry) => paths.includes(pathOf(entry)));
  if (model === undefined) return image;
  const lastId = entries.reduce((last, entry) => Math.max(last, Number(findField(entry, ID)?.value ?? 0)), 0);
  const present = new Set(entries.map(pathOf));
  const added = paths
    .filter((path) => !present.has(path) && exists(path))
    .map((path, index) => {
      const moved = withField(model, MOUNTPOINT, bytesField(MOUNTPOINT, Buffer.from(path)));
      return withField(moved, ID, varintField(ID, BigInt(lastId + 1 + index)));
    });
  const absent = new Set(paths.filter((path) => !exists(path)));
  return Buffer.concat([withoutMounts(image, absent), ...added.flatMap(imageMessage)]);
}
