import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { HomeMount } from '../../model/job-spec.ts';
import type { MountFate, UnfollowedMount } from '../../model/guest-ops.ts';

/** A mount, as much of it as is looked at here. */
export interface SeenMount {
  readonly id: number;
  readonly parent: number;
  readonly path: string;
  readonly type: string;
  readonly options: readonly string[];
  readonly superOptions: readonly string[];
}

/** Which of home's mounts a job takes along. */
export interface ChosenMounts {
  /** `/` first, parents before children. */
  readonly followed: readonly HomeMount[];
  readonly unfollowed: readonly UnfollowedMount[];
}

/** A job has mounts of its own here, everywhere. */
export const JOBS_OWN = ['/proc', '/sys', '/dev'];
/** The machine's, as it runs now: only at home it is home's. */
const MACHINES_OWN = '/run';
/** What the kernel's NFS server can serve: file systems with lasting file handles. */
const SERVABLE = new Set(
  'ext2 ext3 ext4 xfs btrfs f2fs jfs reiserfs zfs tmpfs vfat exfat ntfs3 squashfs iso9660 udf'.split(' '),
);

/**
 * Decides which mounts below / jobs see on every host, and says of the others why not. Pure.
 * @param hasHandles whether the file system at a path gives lasting file handles; asked only where its type may.
 */
export function chooseMounts(mounts: readonly SeenMount[], hasHandles: (path: string) => boolean): ChosenMounts {
  const followed: HomeMount[] = [];
  const unfollowed: UnfollowedMount[] = [];
  for (const mount of visible(mounts)) {
    const above = unfollowed.find(({ path }) => isWithin(mount.path, path));
    // Where what is above it is not, there is no place for it.
    const reason = above?.reason ?? unservable(mount) ?? (hasHandles(mount.path) ? undefined : withoutHandles(mount));
    if (reason !== undefined) unfollowed.push({ path: mount.path, reason });
    else followed.push(homeMount(mount));
  }
  return { followed, unfollowed };
}

/**
 * Stands for what no other member can have: an empty folder that takes nothing. Without it a job would find the folder below
 * the mount, and what it writes there is hidden at home. Only for the topmost; nobody but root can write below /run. Pure.
 */
export function emptyMounts(unfollowed: readonly UnfollowedMount[]): HomeMount[] {
  const hidden = ({ path }: UnfollowedMount) =>
    isWithin(path, MACHINES_OWN) || unfollowed.some((other) => other.path !== path && isWithin(path, other.path));
  return unfollowed
    .filter((one) => one.path !== '/' && !hidden(one))
    .map(({ path }) => ({ path, readOnly: true, noexec: true, empty: true }));
}

/**
 * Home's mounts as a job has them from its next move on. What home has unmounted since is an empty folder that takes nothing, or is nowhere,
 * if its folder went too; so is what was below it. Pure.
 */
export function mountsNow(mounts: readonly HomeMount[], fateOf: (path: string) => MountFate): HomeMount[] {
  const now: HomeMount[] = [];
  for (const one of mounts) {
    const isCovered = now.some((above) => !isServed(above) && isWithin(one.path, above.path));
    const fate = isCovered ? 'nothing' : fateOf(one.path);
    if (one.gone || fate === 'nothing') now.push({ ...one, gone: true });
    else if (one.empty || fate === 'folder') now.push({ ...one, readOnly: true, noexec: true, empty: true });
    else now.push(one);
  }
  return now;
}

/** Those of home's mounts that her job can have: a folder she may not pass is closed to her at home, too. Pure. */
export function passableMounts(followed: readonly HomeMount[], isClosed: (index: number) => boolean): HomeMount[] {
  const closed = followed.filter(({ path }, index) => path !== '/' && isClosed(index));
  return followed.filter(({ path }) => !closed.some((one) => isWithin(path, one.path)));
}

/** Mounts no other member has that one of these paths is on, each once. Pure. */
export function touchedMounts(unfollowed: readonly UnfollowedMount[], paths: readonly string[]): UnfollowedMount[] {
  const found = paths.flatMap((one) => unfollowed.findLast((mount) => isWithin(one, mount.path)) ?? []);
  return [...new Set(found)];
}

/** The mount that a path is on, by its words alone. Pure. */
export function mountOf(followed: readonly HomeMount[], path: string): HomeMount | undefined {
  return followed.findLast((mount) => isWithin(path, mount.path));
}

/** Whether handles of this mount can be checked against the folders above a file; overlays cannot give such handles. */
export function checksFolders(mount: Pick<SeenMount, 'type'>): boolean {
  return mount.type !== 'overlay';
}

/** Does a job away from home have it, with home's files in it? Pure. */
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

/** A mount hides what was mounted at or below its path before, but for what is on it: /run is there before the root. Sorted: parents first. */
function visible(mounts: readonly SeenMount[]): SeenMount[] {
  const byId = new Map(mounts.map((one) => [one.id, one]));
  const isOn = (one: SeenMount | undefined, mount: SeenMount): boolean =>
    one !== undefined && one.parent !== one.id && (one.parent === mount.id || isOn(byId.get(one.parent), mount));
  let seen: SeenMount[] = [];
  for (const mount of mounts) {
    seen = seen.filter((one) => !isWithin(one.path, mount.path) || isOn(one, mount));
    seen.push(mount);
  }
  return seen
    .filter((one) => !JOBS_OWN.some((own) => isWithin(one.path, own)))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/**
 * Where a mount of home is among its exports, beside the root of its user and not below it: a folder on which something is mounted
 * cannot be removed, and people do that when they have taken a disk out. Pure.
 */
export function exportedAs(root: string, path: string): string {
  return path === '/' ? root : `${root}-${createHash('sha256').update(path, 'latin1').digest('hex').slice(0, 32)}`;
}

function isWithin(path: string, folder: string): boolean {
  return folder === '/' || path === folder || path.startsWith(`${folder}/`);
}

function unservable(mount: SeenMount): string | undefined {
  if (!isUtf8(Buffer.from(mount.path, 'latin1'))) return 'its path is not valid UTF-8';
  if (mount.options.includes('idmapped')) return 'it is an ID-mapped mount, which NFS cannot serve';
  if (isWithin(mount.path, MACHINES_OWN)) return 'it is local to this machine';
  if (mount.type === 'overlay')
    return mount.superOptions.includes('nfs_export=on') ? undefined : 'an overlay mounted without nfs_export=on';
  return SERVABLE.has(mount.type) ? undefined : `${mount.type} cannot be served by NFS`;
}

/** As a squashfs is that was made without -exports. */
function withoutHandles({ type }: SeenMount): string {
  return `this ${type} has no file handles, so NFS cannot serve it`;
}
