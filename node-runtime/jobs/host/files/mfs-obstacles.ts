// Finds the uses of /mfs with which a job cannot migrate. Open files, mappings and directories there can.
import { existsSync } from 'node:fs';
import { mountsAtMfs } from '../../../system/linux/files/mfs-mount.ts';
import { readMounts } from '../../../system/linux/files/mount-table.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { readDescriptors, readHeldPaths } from '../../../system/linux/process/task-facts.ts';
import type { Reservation } from '../../../common/model/job/guest.ts';
import type { GuestPaths } from '../../../common/model/job/guest-paths.ts';
import { isInMfs, MFS } from '../../../common/model/mfs.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { Holder } from '../source/refused-files.ts';

const DELETED = / \(deleted\)$/;
const INOTIFY = 'anon_inode:inotify';
/** The kernel's internal device numbers have this many bits for the minor number. */
const MINOR_BITS = 20;

/**
 * Returns the reasons for one task. Call it after its files have been looked up again, because only that tells the
 * kernel that another member has replaced or removed one.
 */
export function mfsObstacles({ pid, resources }: Holder): Obstacle[] {
  const usesMfs = resources.some(({ target }) => isInMfs(target));
  const deleted = (usesMfs ? readHeldPaths(pid) : []).filter((path) => isInMfs(path) && DELETED.test(path));
  const watches = resources.some(({ target }) => target === INOTIFY) && watchesMfs(pid);
  return [
    ...deleted.map((path) => obstacle('mfs-deleted', { path: path.replace(DELETED, '') })),
    ...(watches ? [obstacle('mfs-watch')] : []),
  ];
}

/** Whether the guest has used a member's files. jobs/mfs/native/mfs/connection.c creates this file on its first use. */
export function usesMfs({ paths }: { readonly paths: GuestPaths }): boolean {
  return existsSync(`${paths.folder}/uses-mfs`);
}

/** CRIU would drop such a lock silently. jobs/mfs/native/mfs/handles.c keeps this file while a locked file is open. */
export function mfsLockObstacles({ paths }: { readonly paths: GuestPaths }): Obstacle[] {
  return existsSync(`${paths.folder}/locks-mfs`) ? [obstacle('mfs-lock')] : [];
}

/** Returns the reason why this member cannot take a job that uses /mfs, or undefined. */
export function mfsRefusal(want: Reservation): Obstacle | undefined {
  const isMissing = want.usesMfs === true && !mountsAtMfs().some(({ isOurs }) => isOurs);
  return isMissing ? obstacle('target-mfs') : undefined;
}

function watchesMfs(pid: number): boolean {
  const mount = readMounts(pid).find(({ source }) => source === MFS.source);
  const [major = 0, minor = 0] = mount?.device.split(':').map(Number) ?? [];
  const field = ` sdev:${(major * 2 ** MINOR_BITS + minor).toString(16)} `;
  const instances = readDescriptors(pid).filter(({ target }) => target === INOTIFY);
  return mount !== undefined && instances.some(({ fd }) => readText(`/proc/${pid}/fdinfo/${fd}`).includes(field));
}
