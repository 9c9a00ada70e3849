// Maintains the directory tree that a home exports over NFS: one bind mount per user and file system.
import { lstatSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { textOf } from '../base/byte-text.ts';
import { PlumpError } from '../base/errors.ts';
import {
  CACHED_DIRECTORY,
  supportsSubtreeCheck,
  chooseMounts,
  type ChosenMounts,
  exportedAs,
} from '../job/core/home-mounts.ts';
import { PATHS } from '../model/paths.ts';
import { type HomeMount, MAX_MOUNTS } from '../model/job-spec.ts';
import { type MountEntry, readMounts } from '../linux/mount-table.ts';
import { bindMount, hasFileHandles, MOUNT, mount, unmount } from '../linux/mounts.ts';
import type { ExportedDirectory, RefusedDirectory } from './linux/rpc-caches.ts';

/** A user's part of the tree. Each mount keeps its index, because the handles of open files depend on it. */
export interface UserTree {
  readonly slot: number;
  readonly uid: number;
  readonly gid: number;
  /** The paths of the home's mounts, with '' for one that is gone. A mount's fsid is slot × MAX_MOUNTS + index. */
  paths: readonly string[];
}

/** Replaces the path of a mount that the home no longer has. */
const GONE = '';

/** The mounts below these directories come and go with every job. */
const JOB_MOUNT_PREFIXES = [`${PATHS.run}/`, '/run/netns/'];

/** All bind mounts are siblings in one directory. */
export class ExportTree {
  readonly #directory: string;
  /** The last result of `homeMounts`, with the entries that it was made from. */
  #chosen: { readonly from: readonly MountEntry[]; readonly mounts: ChosenMounts } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** The NFS pseudo root. */
  get directory(): string {
    return this.#directory;
  }

  /** Creates the empty tree on an unbindable tmpfs, so that no job's copy of the home's mounts keeps it busy. */
  prepare(): void {
    mkdirSync(this.#directory, { recursive: true });
    mount({ source: 'tmpfs', target: this.#directory, type: 'tmpfs', data: 'mode=0555,size=64k' });
    mount({ source: 'none', target: this.#directory, flags: MOUNT.unbindable });
  }

  /** Returns the home's current mounts. The result is the same object for as long as they do not change. */
  homeMounts(): ChosenMounts {
    const from = readMounts().filter(({ path }) => !JOB_MOUNT_PREFIXES.some((prefix) => path.startsWith(prefix)));
    const before = this.#chosen;
    if (before?.from.length === from.length && from.every((entry, index) => entry === before.from[index]))
      return before.mounts;
    this.#chosen = { from, mounts: choose(from) };
    return this.#chosen.mounts;
  }

  /** Whether every file system that is bound for the user is still mounted at home. */
  isMounted(user: UserTree): boolean {
    const mounts = byPath(readMounts());
    return user.paths.every((path) => path === GONE || this.#isCurrent(user, path, mounts));
  }

  /**
   * Binds the mounts in `wanted` that are not bound yet, and returns their exports. Existing binds stay for the jobs that
   * use them, unless another file system has been mounted at the same path.
   * @throws PlumpError PLUMP_REFUSED if the user has run out of indexes
   */
  follow(user: UserTree, wanted: readonly HomeMount[]): ExportedDirectory[] {
    const mounts = readMounts();
    const sources = byPath(mounts);
    const names = new Set(wanted.map(({ path }) => path));
    const retained = user.paths.map((path) => (!names.has(path) || this.#isCurrent(user, path, sources) ? path : GONE));
    const gone = user.paths.filter((path, index) => path !== GONE && retained[index] === GONE);
    for (const path of gone) unmount(this.#bindPath(user, path));
    const paths = [...retained, ...[...names].filter((path) => !retained.includes(path))];
    if (paths.length > MAX_MOUNTS)
      throw new PlumpError('PLUMP_REFUSED', `home has had more than ${MAX_MOUNTS} file systems mounted by now`);
    user.paths = paths;
    this.#bindAll(user, wanted, gone.length > 0 ? readMounts() : mounts);
    return wanted.map((entry) => {
      const target = this.#bindPath(user, entry.path);
      const type = sources.get(entry.path)?.type ?? '';
      const { slot, uid, gid } = user;
      const fsid = slot * MAX_MOUNTS + user.paths.indexOf(entry.path);
      return { path: target, fsid, uid, gid, readOnly: entry.readOnly, subtreeCheck: supportsSubtreeCheck({ type }) };
    });
  }

  #bindAll(user: UserTree, wanted: readonly HomeMount[], mounts: readonly MountEntry[]): void {
    const bound = new Set(mounts.map((entry) => entry.path));
    const missing = wanted.map(({ path }) => path).filter((path) => !bound.has(this.#bindPath(user, path)));
    for (const path of missing) this.#bind(textOf(path), this.#bindPath(user, path));
    const now = missing.length === 0 ? new Map() : byPath(readMounts());
    for (const path of missing) {
      if (this.#isCurrent(user, path, now)) continue;
      // A user who can write to a parent directory may have replaced the path with a symbolic link in the meantime.
      unmount(this.#bindPath(user, path));
      throw new PlumpError('PLUMP_REFUSED', `what is mounted at ${textOf(path)} has just changed`);
    }
  }

  /** The source may be a single file. */
  #bind(source: string, target: string): void {
    if (statSync(source).isDirectory()) mkdirSync(target, { recursive: true });
    else writeFileSync(target, '');
    bindMount(source, target, MOUNT.noSuid | MOUNT.noDevices);
  }

  /** Returns every export that the user has had. Those of mounts that are gone have no path. */
  all(user: UserTree): RefusedDirectory[] {
    return user.paths.map((path, index) => ({
      path: path === GONE ? undefined : this.#bindPath(user, path),
      fsid: user.slot * MAX_MOUNTS + index,
    }));
  }

  /** Removes the binds of one user or of all users, so that disks can be unplugged. `follow` binds them again. */
  unbind(user?: UserTree): void {
    const directory = this.#directory + (user === undefined ? '/' : rootOf(user));
    this.#unmount((path) =>
      user === undefined ? path.startsWith(directory) : path === directory || path.startsWith(`${directory}-`),
    );
  }

  remove(): void {
    this.#unmount((path) => path === this.#directory || path.startsWith(`${this.#directory}/`));
  }

  #unmount(isOurs: (path: string) => boolean): void {
    for (const { path } of readMounts().toReversed()) if (isOurs(path)) unmount(textOf(path));
  }

  /** False if the bind refers to another file system than the one that is now mounted at the path. */
  #isCurrent(user: UserTree, path: string, mounts: ReadonlyMap<string, MountEntry>): boolean {
    const [bound, source] = [mounts.get(this.#bindPath(user, path)), mounts.get(path)];
    return bound === undefined || (bound.device === source?.device && bound.root === source.root);
  }

  #bindPath(user: UserTree, path: string): string {
    return this.#directory + exportedAs(rootOf(user), path);
  }
}

/** The path by which hosts mount a user's root directory. */
export function rootOf({ slot }: Pick<UserTree, 'slot'>): string {
  return `/${slot}`;
}

/** Lists {@link CACHED_DIRECTORY} as a mount even where it is only a directory of the root file system. */
function choose(mounts: readonly MountEntry[]): ChosenMounts {
  const chosen = chooseMounts(mounts, (path) => hasFileHandles(textOf(path)));
  const [root] = chosen.followed;
  const isMount = mounts.some(({ path }) => path === CACHED_DIRECTORY);
  if (root?.path !== '/' || isMount || !lstatSync(CACHED_DIRECTORY, { throwIfNoEntry: false })?.isDirectory())
    return chosen;
  const followed = [...chosen.followed, { ...root, path: CACHED_DIRECTORY }];
  return { ...chosen, followed: followed.toSorted((a, b) => (a.path < b.path ? -1 : 1)) };
}

/** The topmost mount at each path, with {@link CACHED_DIRECTORY} as a bind of it would appear. */
function byPath(mounts: readonly MountEntry[]): Map<string, MountEntry> {
  const entries = new Map(mounts.map((entry) => [entry.path, entry]));
  const top = entries.get('/');
  if (top !== undefined && !entries.has(CACHED_DIRECTORY))
    entries.set(CACHED_DIRECTORY, { ...top, root: top.root.replace(/\/$/, '') + CACHED_DIRECTORY });
  return entries;
}
