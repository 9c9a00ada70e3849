// Decides which of home's mounts a job sees on other members. "Followed" mounts are those exported over NFS.
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { HomeMount } from '../../model/job-spec.ts';
import type { MountFate, UnfollowedMount } from '../../model/guest-ops.ts';
import { MFS } from '../../model/mfs.ts';

/** The fields of a /proc/PID/mountinfo line that these rules need. */
export interface SeenMount {
  readonly id: number;
  readonly parent: number;
  readonly path: string;
  readonly type: string;
  readonly source?: string;
  readonly options: readonly string[];
  readonly superOptions: readonly string[];
}

/** Home's mounts, divided into those that can be exported and those that cannot. */
export interface ChosenMounts {
  /** Ordered with `/` first and parents before children. */
  readonly followed: readonly HomeMount[];
  readonly unfollowed: readonly UnfollowedMount[];
}

/** Every job mounts its own file systems at these paths. */
export const JOB_PRIVATE_MOUNTS = ['/proc', '/sys', '/dev'];
/** Jobs have this directory as a mount of its own, in which their hosts also cache failed lookups for a second. */
export const CACHED_DIRECTORY = '/usr';
/** The runtime state of the machine. A job sees home's only while it is at home. */
const RUNTIME_DIRECTORY = '/run';
/** The file systems that have persistent file handles, which the kernel's NFS server requires. */
const SERVABLE = new Set(
  'ext2 ext3 ext4 xfs btrfs f2fs jfs reiserfs zfs tmpfs vfat exfat ntfs3 squashfs iso9660 udf'.split(' '),
);

const MFS_MOUNT: UnfollowedMount = {
  path: MFS.directory,
  reason: "only a job that 'plumpos run' has started can migrate with these files",
  mfs: true,
};

/**
 * Selects the mounts that jobs see on every host, and gives a reason for each of the others.
 * @param hasHandles whether the file system at a path has persistent file handles; called only for suitable types
 */
export function chooseMounts(mounts: readonly SeenMount[], hasHandles: (path: string) => boolean): ChosenMounts {
  const followed: HomeMount[] = [];
  const unfollowed: UnfollowedMount[] = [];
  for (const mount of visible(mounts)) {
    const above = unfollowed.find(({ path }) => isWithin(mount.path, path));
    // A mount below an unfollowed one would have no mount point on another member.
    const reason = above?.reason ?? unservable(mount) ?? (hasHandles(mount.path) ? undefined : withoutHandles(mount));
    if (mount.path === MFS.directory && mount.source === MFS.source) unfollowed.push(MFS_MOUNT);
    else if (reason !== undefined) unfollowed.push({ path: mount.path, reason });
    else followed.push(homeMount(mount));
  }
  return { followed, unfollowed };
}

/**
 * Empty read-only placeholders for the topmost unfollowed mounts. Without one, a job would see the directory underneath
 * the mount, and its writes there would be hidden at home. /run needs none, because only root can write there.
 */
export function emptyMounts(unfollowed: readonly UnfollowedMount[]): HomeMount[] {
  const hidden = ({ path }: UnfollowedMount) =>
    isWithin(path, RUNTIME_DIRECTORY) || unfollowed.some((other) => other.path !== path && isWithin(path, other.path));
  return unfollowed
    .filter((entry) => entry.path !== '/' && !hidden(entry))
    .map(({ path, mfs }) => ({ path, readOnly: true, noexec: true, empty: true, ...(mfs && { mfs }) }));
}

/**
 * The job's mounts after its next migration. A mount that home has unmounted becomes an empty read-only directory,
 * or is `gone` if its mount point was removed too. Every mount below it is gone.
 */
export function mountsNow(mounts: readonly HomeMount[], fateOf: (path: string) => MountFate): HomeMount[] {
  const now: HomeMount[] = [];
  for (const mount of mounts) {
    const isCovered = now.some((above) => !isServed(above) && isWithin(mount.path, above.path));
    const fate = isCovered ? 'nothing' : fateOf(mount.path);
    if (mount.gone || fate === 'nothing') now.push({ ...mount, gone: true });
    else if (mount.empty || fate === 'folder') now.push({ ...mount, readOnly: true, noexec: true, empty: true });
    else now.push(mount);
  }
  return now;
}

/** Leaves out the mounts that the user cannot reach at home because a parent directory denies access. */
export function passableMounts(followed: readonly HomeMount[], isClosed: (index: number) => boolean): HomeMount[] {
  const closed = followed.filter(({ path }, index) => path !== '/' && isClosed(index));
  return followed.filter(({ path }) => !closed.some((entry) => isWithin(path, entry.path)));
}

/** The distinct unfollowed mounts that contain any of these paths. */
export function touchedMounts(unfollowed: readonly UnfollowedMount[], paths: readonly string[]): UnfollowedMount[] {
  const found = paths.flatMap((path) => unfollowed.findLast((mount) => isWithin(path, mount.path)) ?? []);
  return [...new Set(found)];
}

/** The mount that contains the path. The comparison is textual and does not resolve links. */
export function mountOf(followed: readonly HomeMount[], path: string): HomeMount | undefined {
  return followed.findLast((mount) => isWithin(path, mount.path));
}

/** Whether the path leads to the same file on every host of the job. */
export function isHomeFile(mounts: readonly HomeMount[], path: string): boolean {
  const mount = [...JOB_PRIVATE_MOUNTS, RUNTIME_DIRECTORY].some((own) => isWithin(path, own))
    ? undefined
    : mountOf(mounts, path);
  return mount !== undefined && isServed(mount);
}

/** Whether NFS can check a file handle against the file's parent directories. Overlayfs handles do not support that. */
export function supportsSubtreeCheck(mount: Pick<SeenMount, 'type'>): boolean {
  return mount.type !== 'overlay';
}

/** Whether a job on another member sees home's files in this mount. */
export function isServed({ empty, gone }: HomeMount): boolean {
  return !empty && !gone;
}

function homeMount(mount: SeenMount): HomeMount {
  return {
    path: mount.path,
    readOnly: mount.options.includes('ro') || mount.superOptions.includes('ro'),
    noexec: mount.options.includes('noexec'),
  };
}

/**
 * The mounts that are not hidden, with parents first. A mount hides earlier mounts at or below its path, except for its
 * own descendants: an initramfs mounts /run before the root and moves it there.
 */
function visible(mounts: readonly SeenMount[]): SeenMount[] {
  const byId = new Map(mounts.map((entry) => [entry.id, entry]));
  const isOn = (entry: SeenMount | undefined, mount: SeenMount): boolean =>
    entry !== undefined &&
    entry.parent !== entry.id &&
    (entry.parent === mount.id || isOn(byId.get(entry.parent), mount));
  let seen: SeenMount[] = [];
  for (const mount of mounts) {
    seen = seen.filter((entry) => !isWithin(entry.path, mount.path) || isOn(entry, mount));
    seen.push(mount);
  }
  return seen
    .filter((entry) => !JOB_PRIVATE_MOUNTS.some((own) => isWithin(entry.path, own)))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/**
 * The path at which a mount is exported. It lies beside the user's exported root rather than below it, because a busy
 * mount point cannot be removed, and users remove that directory after unplugging a disk.
 */
export function exportedAs(root: string, path: string): string {
  return path === '/' ? root : `${root}-${createHash('sha256').update(path, 'latin1').digest('hex').slice(0, 32)}`;
}

/** The comparison is textual and does not resolve links. */
export function isWithin(path: string, directory: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`);
}

function unservable(mount: SeenMount): string | undefined {
  if (!isUtf8(Buffer.from(mount.path, 'latin1'))) return 'its path is not valid UTF-8';
  if (mount.options.includes('idmapped')) return 'it is an ID-mapped mount, which NFS cannot serve';
  if (isWithin(mount.path, RUNTIME_DIRECTORY)) return 'it is local to this machine';
  if (mount.type === 'overlay')
    return mount.superOptions.includes('nfs_export=on') ? undefined : 'an overlay mounted without nfs_export=on';
  return SERVABLE.has(mount.type) ? undefined : `${mount.type} cannot be served by NFS`;
}

/** An example is a squashfs that was built without export support. */
function withoutHandles({ type }: SeenMount): string {
  return `this ${type} has no file handles, so NFS cannot serve it`;
}
