// Finds home's bind mounts that a host can make from the volume of another mount. Each volume has its own device
// number on the host, so with two volumes `cp` would not recognise one file, and would empty it.
import { isWithin } from '../../../common/base/is-within.ts';
import { type SeenMount } from '../../job/core/home-mounts.ts';
import type { HomeMount } from '../../../common/model/job/job-spec.ts';

/** A line of mountinfo, with its device and the directory of the file system that it shows. */
export interface RootedMount extends SeenMount {
  readonly device: string;
  readonly root: string;
}

/** The mount at `path` shows what the mount at `outer` has at `inner`. */
export interface Bind {
  readonly path: string;
  readonly outer: string;
  /** It starts with a slash, or is empty if both mounts show the same directory. */
  readonly inner: string;
}

type Served = RootedMount & HomeMount;

/** The kernel appends this to the root of a mount whose source has been deleted. */
const DELETED = '//deleted';

/**
 * Lists every way to make one of the served mounts from another, outermost mounts first.
 * A remote mount takes no part, because it may hang when it is examined.
 */
export function possibleBinds(table: readonly RootedMount[], served: readonly HomeMount[]): Bind[] {
  const mounts = served
    .flatMap((mount): Served[] => {
      const entry = table.findLast(({ path }) => path === mount.path);
      return entry === undefined || mount.remote || entry.root.endsWith(DELETED) ? [] : [{ ...entry, ...mount }];
    })
    .toSorted((a, b) => a.root.length - b.root.length || restrictions(a) - restrictions(b));
  const children = Map.groupBy(table, ({ parent }) => parent);
  const pointsIn = ({ id, path }: Served) =>
    (children.get(id) ?? []).flatMap((child) => (child.id === id ? [] : below(child.path, path)));
  return mounts.flatMap((mount, index) =>
    mounts.slice(0, index).flatMap((outer) => {
      if (mount.path === '/' || !canHold(outer, mount)) return [];
      const inner = below(mount.root, outer.root);
      // The server hides what lies under the outer mount's mount points, so the bind mount must not show any of that.
      const isHarmless = (point: string) =>
        isWithin(point, inner)
          ? pointsIn(mount).some((own) => isWithin(below(point, inner), own))
          : !isWithin(inner, point);
      return pointsIn(outer).every(isHarmless) ? { path: mount.path, outer: outer.path, inner } : [];
    }),
  );
}

/** Chooses at most one of the {@link possibleBinds} for each mount, whose outer mount has a volume of its own. */
export function chooseBinds<T extends Bind>(possible: readonly T[]): T[] {
  const chosen = new Map<string, T>();
  for (const bind of possible) if (!chosen.has(bind.path) && !chosen.has(bind.outer)) chosen.set(bind.path, bind);
  return [...chosen.values()];
}

/** The path at which the outer mount shows the same file. */
export function sourcePath({ outer, inner }: Bind): string {
  return joined(outer, inner);
}

export function deepestMount(table: readonly RootedMount[], file: string): RootedMount | undefined {
  const above = table.filter((mount) => isWithin(file, mount.path));
  return above.toSorted((a, b) => a.path.length - b.path.length).at(-1);
}

/** Returns all paths at which the mounts show this file. */
export function aliasesOf(table: readonly RootedMount[], file: string): string[] {
  const own = deepestMount(table, file);
  if (own === undefined) return [file];
  const inner = joined(own.root, below(file, own.path));
  const showing = table.filter(({ device, root }) => device === own.device && isWithin(inner, root));
  return [file, ...showing.map(({ path, root }) => joined(path, below(inner, root)))];
}

function joined(directory: string, rest: string): string {
  return directory === '/' ? rest || '/' : directory + rest;
}

/** The server enforces the flags of the outer mount. A host can only add to them. */
function canHold(outer: Served, mount: Served): boolean {
  return (
    outer.device === mount.device &&
    isWithin(mount.root, outer.root) &&
    subvolumeOf(outer) === subvolumeOf(mount) &&
    (mount.readOnly || !outer.readOnly) &&
    (mount.noexec || !outer.noexec) &&
    ![outer, mount].some(({ options }) => options.includes('idmapped'))
  );
}

/** The subvolumes of btrfs share a device in mountinfo, but each has its own st_dev and inode numbers. */
function subvolumeOf({ superOptions }: Served): string | undefined {
  return superOptions.find((option) => option.startsWith('subvolid='));
}

function restrictions({ readOnly, noexec }: Served): number {
  return Number(readOnly) + Number(noexec);
}

/** The rest of a path within a directory, in the form of {@link Bind.inner}. */
export function below(path: string, directory: string): string {
  return path === directory ? '' : directory === '/' ? path : path.slice(directory.length);
}
