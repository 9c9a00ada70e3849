// Tells a mount from an earlier one at its path, although the kernel reuses mount IDs.
import { type BigIntStats, statSync } from 'node:fs';
import type { HomeMount } from '../../../common/model/job/job-spec.ts';
import {
  mountChanges,
  type MountEntry,
  mountsAtLastChange,
  withoutJobMounts,
} from '../../../system/linux/files/mount-table.ts';
import { uniqueMountId } from '../../../system/linux/files/unique-mount-id.ts';
import { chooseMounts } from '../core/home-mounts.ts';

/** For each table, the mount points that cannot hang. */
const localPaths = new WeakMap<readonly MountEntry[], ReadonlySet<string>>();
/** A renamed mount point changes the table without an event, and a replaced mount can do the opposite. */
let last: { readonly changes: number; readonly table: readonly MountEntry[]; readonly identity: string } | undefined;

/** Before Linux 6.8, it misses the replacement of a network file system's bind mount by one with the same source path. */
export function identityOf(mount: MountEntry | undefined): string {
  const isUnsure = mount !== undefined && isBound(mount) && !isLocal(mount);
  return isUnsure ? `${localIdentityOf(mount)} ${uniqueMountId(mount.id)}` : localIdentityOf(mount);
}

/** A file server's copy of a mount keeps its flags, so a remount counts too. */
function localIdentityOf(mount: MountEntry | undefined): string {
  const inode = mount !== undefined && isBound(mount) && isLocal(mount) ? [inodeAt(mount.path)] : [];
  return [mount?.id, mount?.device, mount?.options[0], mount?.root, ...inode].join(' ');
}

/** Covers all but the mounts that come and go with jobs. Undefined if one of `used` could be replaced unnoticed. */
export function identityOfTable(used: readonly HomeMount[]): string | undefined {
  const [table, changes] = [mountsAtLastChange(), mountChanges()];
  if (last?.changes !== changes || last.table !== table) {
    const identities = withoutJobMounts(table).map((mount) => `${mount.path} ${localIdentityOf(mount)}`);
    last = { changes, table, identity: identities.join() };
  }
  const isUnsure = ({ path, remote }: HomeMount) => remote && table.some((each) => each.path === path && isBound(each));
  return used.some(isUnsure) ? undefined : last.identity;
}

/** The table names the source of a bind mount only by its path, which another directory can take. */
function isBound({ root }: MountEntry): boolean {
  return root !== '/';
}

function isLocal({ path }: MountEntry): boolean {
  const table = mountsAtLastChange();
  const paths =
    localPaths.get(table) ?? new Set(chooseMounts(withoutJobMounts(table)).followed.map((each) => each.path));
  localPaths.set(table, paths);
  return paths.has(path);
}

/** File systems reuse inode numbers too, so this includes the time of birth. */
export function inodeIdOf({ ino, birthtimeNs }: BigIntStats): string {
  return `${ino} ${birthtimeNs}`;
}

function inodeAt(path: string): string {
  try {
    return inodeIdOf(statSync(Buffer.from(path, 'latin1'), { bigint: true }));
  } catch {
    return '';
  }
}
