// Decides which files of a Debian package go into an add-on.
import path from 'node:path';
import type { TarEntry } from '../formats/tar-entry.ts';
import type { BaseKind } from '../plan/addon-owners.ts';

/** A node keeps its add-ons in RAM, so documentation is left out, except for the licences. */
const DOCUMENTATION = /^usr\/share\/(man|info|locale|lintian|doc-base|bug|doc\/[^/]+(?=\/(?!copyright$)))(\/|$)/;
/** A node mounts other file systems there. */
const HIDDEN = /^(dev|proc|run|sys)(\/|$)/;
const LIBRARY = /^usr\/lib\/x86_64-linux-gnu\/[^/]+$/;
const PROGRAM = /^usr\/s?bin\/[^/]+$/;

/** How a package comes to be in an add-on. The image has a part of each `image` package already. */
export type PackageRole = 'named' | 'dependency' | 'image';

/**
 * Returns the path of an entry in the add-on, or undefined if it is left out. The base system always keeps its own
 * files, because the boot depends on them. A named package's program goes to /usr/local/bin if BusyBox has its name.
 */
export function placeOf(entry: TarEntry, role: PackageRole, base: ReadonlyMap<string, BaseKind>): string | undefined {
  const file = entry.path;
  if (DOCUMENTATION.test(file) || HIDDEN.test(file)) return undefined;
  // The image stores libx.so.1.2.3 under the name libx.so.1.
  const isNewLibrary =
    entry.kind !== 'folder' && LIBRARY.test(file) && !base.has(file.replace(/(\.so\.\d+)\..*/, '$1'));
  if (role === 'image' && !isNewLibrary) return undefined;
  for (let parent = path.posix.dirname(file); parent !== '.'; parent = path.posix.dirname(parent))
    if ((base.get(parent) ?? 'folder') !== 'folder') return undefined;
  const name = path.posix.basename(file);
  // The boot scripts find programs through PATH, so a namesake in the other directory would replace one just as well.
  const isTaken = PROGRAM.test(file) ? base.has(`usr/bin/${name}`) || base.has(`usr/sbin/${name}`) : base.has(file);
  if (!isTaken) return file;
  return role === 'named' && entry.kind === 'file' && PROGRAM.test(file) ? `usr/local/bin/${name}` : undefined;
}
