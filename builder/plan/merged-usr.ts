// Moves the bin/, sbin/, lib/ and lib64/ entries of an add-on below usr/, where the image's links of those names point.
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { printable } from '#runtime/common/base/printable.ts';
import type { TarEntry } from '../formats/tar-entry.ts';

/** Returns the real location of a path that is relative to `/`. */
export function mergedPath(file: string): string {
  return /^(s?bin|lib|lib64)(\/|$)/.test(file) ? `usr/${file}` : file;
}

/** Returns the real location that a symbolic link at `file` points to, without following other links. */
export function linkDestination(file: string, target: string): string {
  return mergedPath(path.posix.resolve('/', path.posix.dirname(file), target).slice(1));
}

/** Translates the entries of one add-on, in order. */
export class UsrMerger {
  readonly #where: string;
  /** The original path of each entry that is not a directory, by its new path. */
  readonly #origins = new Map<string, string>();

  constructor(where: string) {
    this.#where = where;
  }

  /**
   * Returns the entry at its real location. Returns undefined for a link that would point to itself there, such as
   * `bin -> usr/bin` or `bin/tool -> ../usr/bin/tool`.
   * @throws PlumpError PLUMP_PACKAGE if the add-on has both `bin/x` and `usr/bin/x`.
   */
  translate(entry: TarEntry): TarEntry | undefined {
    const moved = mergedPath(entry.path);
    if (entry.kind === 'folder') return { ...entry, path: moved };
    const { kind, target = '' } = entry;
    if (kind !== 'file' && moved === (kind === 'link' ? linkDestination(entry.path, target) : mergedPath(target)))
      return undefined;
    const origin = this.#origins.get(moved) ?? entry.path;
    if (origin !== entry.path)
      throw new PlumpError(
        'PLUMP_PACKAGE',
        `${this.#where}: ${printable(origin)} and ${printable(entry.path)} are the same path on a node`,
        { hint: 'bin, sbin, lib and lib64 are links into usr/; remove one of the two files' },
      );
    this.#origins.set(moved, entry.path);
    if (kind === 'file') return { ...entry, path: moved };
    if (kind === 'hardlink') return { ...entry, path: moved, target: mergedPath(target) };
    return { ...entry, path: moved, target: moved === entry.path ? target : adjustTarget(entry.path, target) };
  }
}

/** A link that moves below usr/ needs one more `..` if its target goes up to the root directory. */
function adjustTarget(link: string, target: string): string {
  const levelsUp = path.posix.normalize(target).split('/').lastIndexOf('..') + 1;
  return levelsUp > 0 && levelsUp >= link.split('/').length - 1 ? `../${target}` : target;
}
