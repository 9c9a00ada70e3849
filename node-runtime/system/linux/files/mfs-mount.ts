// Finds and removes the mount of /mfs.
import { MFS } from '../../../common/model/mfs.ts';
import { type MountEntry, readMounts } from './mount-table.ts';
import { unmount } from './mounts.ts';

/** Returns the mounts at /mfs. `isOurs` is false for a file system that the owner of a head has mounted there. */
export function mountsAtMfs(): (MountEntry & { readonly isOurs: boolean })[] {
  const mounts = readMounts().filter(({ path }) => path === MFS.directory);
  return mounts.map((mount) => ({ ...mount, isOurs: mount.source === MFS.source }));
}

/** Unmounts /mfs if it is ours. That also ends its process, and fails the calls of programs that still use it. */
export function closeMfsMount(): void {
  while (mountsAtMfs().at(-1)?.isOurs === true) unmount(MFS.directory, { force: true });
}
