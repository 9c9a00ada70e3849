// The tmpfs mounts of a guest: its private /dev and the space for its checkpoint images.
import { mkdirSync, statfsSync, statSync, symlinkSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import { PlumpError } from '../../../common/base/errors.ts';
import { mount, MOUNT, unmount } from '../../../system/linux/files/mounts.ts';

const { functions: libc } = dlopen(null, {
  mknod: { arguments: ['string', 'u32', 'u64'], return: 'i32' },
  chmod: { arguments: ['string', 'u32'], return: 'i32' },
});

const S_IFCHR = 0o020_000;
/** Major and minor numbers. */
const DEVICES = { null: [1, 3], zero: [1, 5], full: [1, 7], random: [1, 8], urandom: [1, 9], tty: [5, 0] } as const;
const FUSE_DEVICE = { fuse: [10, 229] } as const;
const LINKS = {
  ptmx: 'pts/ptmx',
  fd: '/proc/self/fd',
  stdin: '/proc/self/fd/0',
  stdout: '/proc/self/fd/1',
  stderr: '/proc/self/fd/2',
} as const;

/**
 * Creates a job's /dev: a small tmpfs with the standard devices and none of the machine's hardware. It has /dev/fuse if
 * every user of this machine may open that.
 */
export function makeGuestDev(directory: string): void {
  mkdirSync(directory, { recursive: true });
  mount({
    source: 'dev',
    target: directory,
    type: 'tmpfs',
    flags: MOUNT.noSuid,
    data: 'mode=0755,size=1m,nr_inodes=256',
  });
  const isFuseOpen = ((statSync('/dev/fuse', { throwIfNoEntry: false })?.mode ?? 0) & 0o666) === 0o666;
  for (const [name, [major, minor]] of Object.entries({ ...DEVICES, ...(isFuseOpen && FUSE_DEVICE) })) {
    const file = `${directory}/${name}`;
    const created = libc.mknod(file, S_IFCHR | 0o666, BigInt(major * 256 + minor)) === 0;
    // mknod applies the umask, so set the mode again.
    if (!created || libc.chmod(file, 0o666) !== 0)
      throw new PlumpError('PLUMP_SYSTEM', `cannot create the device ${file}`);
  }
  for (const [name, target] of Object.entries(LINKS)) symlinkSync(target, `${directory}/${name}`);
  for (const name of ['pts', 'shm', 'scratch', '.plumpos']) mkdirSync(`${directory}/${name}`, { mode: 0o755 });
}

const IMAGES = { source: 'images', type: 'tmpfs', flags: MOUNT.noSuid | MOUNT.noDevices | MOUNT.noExec } as const;

/** Mounts a separate tmpfs for the images, because /run is small on many machines. */
export function mountImageTmpfs(directory: string, bytes: number): void {
  mkdirSync(directory, { recursive: true });
  mount({ ...IMAGES, target: directory, data: `mode=0700,size=${bytes}` });
  // A job's recursive bind of home's mounts would otherwise include this tmpfs and keep its memory in use.
  mount({ source: 'none', target: directory, flags: MOUNT.unbindable });
}

/** Resizes the image tmpfs. @throws PlumpError PLUMP_SYSTEM if its contents are larger than the new size */
export function resizeImageTmpfs(directory: string, bytes: number): void {
  mount({ ...IMAGES, target: directory, flags: IMAGES.flags | MOUNT.remount, data: `size=${bytes}` });
}

/** Returns the memory that the files of an image tmpfs use, or 0 if it is gone. */
export function usedBytes(directory: string): number {
  try {
    const { blocks, bfree, bsize } = statfsSync(directory);
    return (blocks - bfree) * bsize;
  } catch {
    return 0;
  }
}

/** Unmounts each directory that is mounted. */
export function removeMounts(directories: readonly string[]): void {
  for (const directory of directories) unmount(directory);
}
