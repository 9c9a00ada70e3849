// Keeps a directory of small files up to date, and reports what other processes write to them.
import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  ftruncateSync,
  type FSWatcher,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  watch,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import type { HpcFile } from './core/hpc-file.ts';

/** The delay between a change notification and the read. A shell truncates a file before it writes to it. */
const READ_DELAY_MS = 20;
/** A file that stays empty for this long gets its text back. */
const EMPTY_MS = 1000;
/** Larger files are ignored. The bit list of 65 535 members has about 20 000 digits. */
const MAX_BYTES = 32 * 1024;
/** Without root, as in tests, all files belong to the current user. */
const IS_ROOT = process.getuid?.() === 0;
const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/** The last known state of a file. `text` is undefined if the file must be rewritten. */
interface FileState {
  readonly text: string | undefined;
  readonly owner: number | undefined;
  /** The modification time after our own write. A different one means that another process wrote the file. */
  readonly writtenMs?: number;
}

/**
 * A directory of status files, some of which are writable. Only changed files are rewritten. The subdirectories belong
 * to root, so that no user can replace a file with something else.
 */
export class HpcDirectory implements Disposable {
  readonly #root: string;
  readonly #clock: Clock;
  readonly #written: (path: string, value: string) => void;
  readonly #shown = new Map<string, FileState>();
  readonly #directories = new Map<string, FSWatcher | undefined>();
  readonly #touched = new Map<string, Disposable>();
  /** The last {@link show} failed partway. */
  #isIncomplete = false;

  /** @param written called with the value that was written to a file; the next {@link show} restores the file */
  constructor(root: string, clock: Clock, written: (path: string, value: string) => void) {
    this.#root = root;
    this.#clock = clock;
    this.#written = written;
    // Remove what an earlier agent left behind.
    for (const name of readdirSync(root)) rmSync(path.join(root, name), { recursive: true, force: true });
  }

  /** Creates, updates and removes files so that the directory holds exactly these. */
  show(files: readonly HpcFile[]): void {
    const changed = files.filter(({ path: name, text, owner }) => {
      const shown = this.#shown.get(name);
      return shown?.text !== text || shown.owner !== owner;
    });
    const added = changed.filter((file) => !this.#shown.has(file.path));
    if (this.#shown.size + added.length !== files.length || this.#isIncomplete) this.#removeOthers(files);
    const toWatch = this.#isIncomplete ? files : changed;
    this.#isIncomplete = true;
    for (const file of changed) {
      const shown = this.#shown.get(file.path);
      this.#put(file, shown === undefined || shown.owner !== file.owner);
    }
    // Watch a directory only after it is filled, or our own writes would trigger the watcher.
    for (const { path: name, owner } of toWatch) if (owner !== undefined) this.#watch(path.dirname(name));
    this.#isIncomplete = false;
  }

  #removeOthers(files: readonly HpcFile[]): void {
    const wanted = new Set(files.map((file) => file.path));
    const directories = new Set(files.map((file) => path.dirname(file.path)));
    for (const directory of this.#directories.keys()) if (!directories.has(directory)) this.#removeDirectory(directory);
    for (const name of this.#shown.keys()) if (!wanted.has(name)) this.#remove(name);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#touched.values()) timer[Symbol.dispose]();
    this.#touched.clear();
    for (const directory of this.#directories.keys()) this.#removeDirectory(directory);
  }

  /** Writes a file. If root deleted its directory, that is recreated and the next {@link show} refills it. */
  #put(file: HpcFile, fresh: boolean): void {
    const directory = path.dirname(file.path);
    this.#ensureDirectory(directory);
    try {
      this.#write(file, fresh);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      this.#removeDirectory(directory);
      this.#ensureDirectory(directory);
      this.#write(file, true);
    }
  }

  #write({ path: name, text, owner, isPrivate }: HpcFile, fresh: boolean): void {
    const at = `${this.#root}/${name}`;
    // Only root can write to a read-only file.
    if (!IS_ROOT && !fresh) chmodSync(at, 0o644);
    const fd = openSync(at, O_WRONLY | O_CREAT | O_NOFOLLOW, 0o600);
    try {
      if (fresh || !IS_ROOT) {
        fchmodSync(fd, isPrivate === true ? 0o400 : owner === undefined ? 0o444 : 0o644);
        if (IS_ROOT) fchownSync(fd, owner ?? 0, -1);
      }
      ftruncateSync(fd, writeSync(fd, text));
      this.#shown.set(name, { text, owner, writtenMs: fstatSync(fd).mtimeMs });
    } finally {
      closeSync(fd);
    }
  }

  #ensureDirectory(directory: string): void {
    if (this.#directories.has(directory)) return;
    mkdirSync(path.join(this.#root, directory), { recursive: true });
    for (let parent = directory; parent !== '.'; parent = path.dirname(parent))
      chmodSync(path.join(this.#root, parent), 0o755);
    this.#directories.set(directory, undefined);
  }

  #watch(directory: string): void {
    if (this.#directories.get(directory) !== undefined) return;
    const watcher = watch(path.join(this.#root, directory), { persistent: false }, (_, name) => {
      if (name !== null) this.#touch(`${directory}/${name}`, READ_DELAY_MS);
    });
    watcher.on('error', () => {});
    this.#directories.set(directory, watcher);
  }

  #touch(name: string, ms: number): void {
    if (!this.#shown.has(name) || this.#touched.has(name)) return;
    const timer = this.#clock.after(ms, () => {
      this.#touched.delete(name);
      this.#handleWrite(name, ms === EMPTY_MS);
    });
    this.#touched.set(name, timer);
  }

  /** Reads a changed file and reports its value. @param waited the file has already been empty for EMPTY_MS */
  #handleWrite(name: string, waited: boolean): void {
    const shown = this.#shown.get(name);
    const { text, writtenMs } = this.#read(name);
    // Writing the same value again is a new request: a repeated `bring` must fetch jobs that are still or again away.
    if (shown === undefined || (text === shown.text && writtenMs === shown.writtenMs)) return;
    const value = text?.trim();
    if (value === '' && !waited) return this.#touch(name, EMPTY_MS);
    this.#shown.set(name, { text: undefined, owner: text === undefined ? Number.NaN : shown.owner });
    this.#written(name, value ?? '');
  }

  /** Returns no text if the file is missing, is not a regular file, or is too large. */
  #read(name: string): { readonly text?: string; readonly writtenMs?: number } {
    let fd: number | undefined;
    try {
      fd = openSync(path.join(this.#root, name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
      const state = fstatSync(fd);
      const isValid = state.isFile() && state.size <= MAX_BYTES;
      return isValid ? { text: readFileSync(fd, 'utf8'), writtenMs: state.mtimeMs } : {};
    } catch {
      return {};
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }

  #remove(name: string): void {
    this.#shown.delete(name);
    rmSync(path.join(this.#root, name), { recursive: true, force: true });
  }

  #removeDirectory(directory: string): void {
    this.#directories.get(directory)?.close();
    this.#directories.delete(directory);
    for (const name of this.#shown.keys()) if (name.startsWith(`${directory}/`)) this.#shown.delete(name);
    rmSync(path.join(this.#root, directory), { recursive: true, force: true });
  }
}
