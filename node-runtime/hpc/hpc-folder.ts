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
import type { Clock } from '../base/clock.ts';
import type { HpcFile } from './core/hpc-file.ts';

/** After a file was touched: it was emptied first, and is written in a moment (ms). */
const TAKE_MS = 20;
/** A file that stays empty so long gets its text back (ms). */
const EMPTY_MS = 1000;
/** Longer texts are none: a bit list of 65 535 members has 20 000 digits. */
const MAX_BYTES = 32 * 1024;
/** Files of anybody else, as tests have them, are all hers. */
const IS_ROOT = process.getuid?.() === 0;
const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/** What is on the disk of a file; `text` undefined: not what it should be. */
interface Shown {
  readonly text: string | undefined;
  readonly owner: number | undefined;
  /** When it was written here; what was written since, others wrote. */
  readonly writtenMs?: number;
}

/**
 * A folder of small files that show what is, and may be written. Only what changes is written. Its folders are root's, so that nobody
 * puts anything else in the place of a file.
 */
export class HpcDirectory implements Disposable {
  readonly #root: string;
  readonly #clock: Clock;
  readonly #written: (path: string, word: string) => void;
  readonly #shown = new Map<string, Shown>();
  readonly #folders = new Map<string, FSWatcher | undefined>();
  readonly #touched = new Map<string, Disposable>();
  /** The last {@link show} failed on its way. */
  #isHalfDone = false;

  /** @param written somebody wrote that word; the file shows what is again with the next {@link show} */
  constructor(root: string, clock: Clock, written: (path: string, word: string) => void) {
    this.#root = root;
    this.#clock = clock;
    this.#written = written;
    // What an agent before us left.
    for (const name of readdirSync(root)) rmSync(path.join(root, name), { recursive: true, force: true });
  }

  /** Makes the files be these. */
  show(files: readonly HpcFile[]): void {
    const changed = files.filter(({ path: name, text, owner }) => {
      const shown = this.#shown.get(name);
      return shown?.text !== text || shown.owner !== owner;
    });
    const added = changed.filter((file) => !this.#shown.has(file.path));
    if (this.#shown.size + added.length !== files.length || this.#isHalfDone) this.#removeOthers(files);
    const toWatch = this.#isHalfDone ? files : changed;
    this.#isHalfDone = true;
    for (const file of changed) {
      const shown = this.#shown.get(file.path);
      this.#put(file, shown === undefined || shown.owner !== file.owner);
    }
    // A folder is watched when all of it is there: what we wrote first would wake us.
    for (const { path: name, owner } of toWatch) if (owner !== undefined) this.#watch(path.dirname(name));
    this.#isHalfDone = false;
  }

  #removeOthers(files: readonly HpcFile[]): void {
    const wanted = new Set(files.map((file) => file.path));
    const folders = new Set(files.map((file) => path.dirname(file.path)));
    for (const folder of this.#folders.keys()) if (!folders.has(folder)) this.#removeFolder(folder);
    for (const name of this.#shown.keys()) if (!wanted.has(name)) this.#remove(name);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#touched.values()) timer[Symbol.dispose]();
    this.#touched.clear();
    for (const folder of this.#folders.keys()) this.#removeFolder(folder);
  }

  /** Root can delete a folder of ours: it is made again, and with the next {@link show} all that was in it. */
  #put(file: HpcFile, fresh: boolean): void {
    const folder = path.dirname(file.path);
    this.#ensureFolder(folder);
    try {
      this.#write(file, fresh);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      this.#removeFolder(folder);
      this.#ensureFolder(folder);
      this.#write(file, true);
    }
  }

  #write({ path: name, text, owner }: HpcFile, fresh: boolean): void {
    const at = `${this.#root}/${name}`;
    // Only root writes to what nobody may write to.
    if (!IS_ROOT && !fresh) chmodSync(at, 0o644);
    const fd = openSync(at, O_WRONLY | O_CREAT | O_NOFOLLOW, 0o600);
    try {
      if (fresh || !IS_ROOT) {
        fchmodSync(fd, owner === undefined ? 0o444 : 0o644);
        if (owner !== undefined && IS_ROOT) fchownSync(fd, owner, -1);
      }
      ftruncateSync(fd, writeSync(fd, text));
      this.#shown.set(name, { text, owner, writtenMs: fstatSync(fd).mtimeMs });
    } finally {
      closeSync(fd);
    }
  }

  #ensureFolder(folder: string): void {
    if (this.#folders.has(folder)) return;
    mkdirSync(path.join(this.#root, folder), { recursive: true });
    for (let one = folder; one !== '.'; one = path.dirname(one)) chmodSync(path.join(this.#root, one), 0o755);
    this.#folders.set(folder, undefined);
  }

  #watch(folder: string): void {
    if (this.#folders.get(folder) !== undefined) return;
    const watcher = watch(path.join(this.#root, folder), { persistent: false }, (_, name) => {
      if (name !== null) this.#touch(`${folder}/${name}`, TAKE_MS);
    });
    watcher.on('error', () => {});
    this.#folders.set(folder, watcher);
  }

  #touch(name: string, ms: number): void {
    if (!this.#shown.has(name) || this.#touched.has(name)) return;
    const timer = this.#clock.after(ms, () => {
      this.#touched.delete(name);
      this.#take(name, ms === EMPTY_MS);
    });
    this.#touched.set(name, timer);
  }

  /** @param waited it was empty for long enough */
  #take(name: string, waited: boolean): void {
    const shown = this.#shown.get(name);
    const { text, writtenMs } = this.#read(name);
    // The same word once more is another wish: `bring` may have left jobs away, or some have gone since.
    if (shown === undefined || (text === shown.text && writtenMs === shown.writtenMs)) return;
    const word = text?.trim();
    if (word === '' && !waited) return this.#touch(name, EMPTY_MS);
    this.#shown.set(name, { text: undefined, owner: text === undefined ? Number.NaN : shown.owner });
    this.#written(name, word ?? '');
  }

  /** Undefined: it is gone, is no file any more, or too long to mean anything. */
  #read(name: string): { readonly text?: string; readonly writtenMs?: number } {
    let fd: number | undefined;
    try {
      fd = openSync(path.join(this.#root, name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
      const state = fstatSync(fd);
      const isMeant = state.isFile() && state.size <= MAX_BYTES;
      return isMeant ? { text: readFileSync(fd, 'utf8'), writtenMs: state.mtimeMs } : {};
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

  #removeFolder(folder: string): void {
    this.#folders.get(folder)?.close();
    this.#folders.delete(folder);
    for (const name of this.#shown.keys()) if (name.startsWith(`${folder}/`)) this.#shown.delete(name);
    rmSync(path.join(this.#root, folder), { recursive: true, force: true });
  }
}
