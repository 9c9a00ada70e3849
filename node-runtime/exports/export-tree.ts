import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { textOf } from '../base/byte-text.ts';
import { PlumpError } from '../base/errors.ts';
import { checksFolders, chooseMounts, type ChosenMounts, exportedAs } from '../job/core/home-mounts.ts';
import { type HomeMount, MAX_MOUNTS } from '../model/job-spec.ts';
import { type MountEntry, readMounts } from '../linux/mount-table.ts';
import { bindMount, hasFileHandles, MOUNT, mount, unmount } from '../linux/mounts.ts';
import type { ExportedFolder, RefusedFolder } from './linux/rpc-caches.ts';

/** A user's part of the tree: which mount of home has which number there. Numbers stay, or open files would change. */
export interface UserTree {
  readonly slot: number;
  readonly uid: number;
  readonly gid: number;
  /** Paths of home's mounts; the position is the number, fsid = slot × MAX_MOUNTS + it. Empty: it is gone. */
  paths: readonly string[];
}

/** Instead of the path of a mount that home no longer has. */
const GONE = '';

/** What is exported: beside each other in one folder, a bind of each of home's mounts for each user. */
export class ExportTree {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The pseudo root. */
  get folder(): string {
    return this.#folder;
  }

  /** Makes the empty tree, on a file system of its own that nobody else's mounts see, and no job's copy of home's mounts holds. */
  prepare(): void {
    mkdirSync(this.#folder, { recursive: true });
    mount({ source: 'tmpfs', target: this.#folder, type: 'tmpfs', data: 'mode=0555,size=64k' });
    mount({ source: 'none', target: this.#folder, flags: MOUNT.unbindable });
  }

  /** Home's mounts as they are now. */
  homeMounts(): ChosenMounts {
    return choose(readMounts());
  }

  /**
   * Adds what was mounted at home since, of what she may go to (`wanted`); what is there stays, for the jobs that have it, unless something
   * else was put in its place. Returns the tree's folders.
   * @throws PlumpError PLUMP_REFUSED when there were too many
   */
  follow(user: UserTree, wanted: readonly HomeMount[]): ExportedFolder[] {
    const seen = readMounts();
    const sources = new Map(seen.map((one) => [one.path, one]));
    const names = new Set(wanted.map(({ path }) => path));
    const kept = user.paths.map((path) => (!names.has(path) || this.#isCurrent(user, path, sources) ? path : GONE));
    const gone = user.paths.filter((path, index) => path !== GONE && kept[index] === GONE);
    for (const path of gone) unmount(this.#place(user, path));
    const paths = [...kept, ...[...names].filter((path) => !kept.includes(path))];
    if (paths.length > MAX_MOUNTS)
      throw new PlumpError('PLUMP_REFUSED', `home has had more than ${MAX_MOUNTS} file systems mounted by now`);
    user.paths = paths;
    this.#bindAll(user, wanted, gone.length > 0 ? readMounts() : seen);
    return wanted.map((one) => {
      const target = this.#place(user, one.path);
      const type = sources.get(one.path)?.type ?? '';
      const { slot, uid, gid } = user;
      const fsid = slot * MAX_MOUNTS + user.paths.indexOf(one.path);
      return { path: target, fsid, uid, gid, readOnly: one.readOnly, subtreeCheck: checksFolders({ type }) };
    });
  }

  #bindAll(user: UserTree, wanted: readonly HomeMount[], mounts: readonly MountEntry[]): void {
    const bound = new Set(mounts.map((one) => one.path));
    const missing = wanted.map(({ path }) => path).filter((path) => !bound.has(this.#place(user, path)));
    for (const path of missing) this.#bind(textOf(path), this.#place(user, path));
    const now = missing.length === 0 ? new Map() : new Map(readMounts().map((one) => [one.path, one]));
    for (const path of missing) {
      if (this.#isCurrent(user, path, now)) continue;
      // Whoever may change a folder above it can have put a link there meanwhile.
      unmount(this.#place(user, path));
      throw new PlumpError('PLUMP_REFUSED', `what is mounted at ${textOf(path)} has just changed`);
    }
  }

  /** A mount may be a single file. */
  #bind(source: string, target: string): void {
    if (statSync(source).isDirectory()) mkdirSync(target, { recursive: true });
    else writeFileSync(target, '');
    bindMount(source, target, MOUNT.noSuid | MOUNT.noDevices);
  }

  /** Every folder a user ever had; those of mounts that are gone have no path any more. */
  all(user: UserTree): RefusedFolder[] {
    return user.paths.map((path, index) => ({
      path: path === GONE ? undefined : this.#place(user, path),
      fsid: user.slot * MAX_MOUNTS + index,
    }));
  }

  /** Lets go of home's mounts, of one user's or all: their disks can be taken out. They are bound again when they are wanted. */
  unbind(user?: UserTree): void {
    const folder = this.#folder + (user === undefined ? '/' : rootOf(user));
    this.#unmount((path) =>
      user === undefined ? path.startsWith(folder) : path === folder || path.startsWith(`${folder}-`),
    );
  }

  remove(): void {
    this.#unmount((path) => path === this.#folder || path.startsWith(`${this.#folder}/`));
  }

  #unmount(isOurs: (path: string) => boolean): void {
    for (const { path } of readMounts().toReversed()) if (isOurs(path)) unmount(textOf(path));
  }

  /** Whether what is bound there, if anything, is what home has there now: another disk may have been put in its place. */
  #isCurrent(user: UserTree, path: string, mounts: ReadonlyMap<string, MountEntry>): boolean {
    const [bound, source] = [mounts.get(this.#place(user, path)), mounts.get(path)];
    return bound === undefined || (bound.device === source?.device && bound.root === source.root);
  }

  #place(user: UserTree, path: string): string {
    return this.#folder + exportedAs(rootOf(user), path);
  }
}

/** Name of a user's root folder, as hosts mount it. */
export function rootOf({ slot }: Pick<UserTree, 'slot'>): string {
  return `/${slot}`;
}

function choose(mounts: readonly MountEntry[]): ChosenMounts {
  return chooseMounts(mounts, (path) => hasFileHandles(textOf(path)));
}
