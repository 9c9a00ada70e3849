// Keeps root from acting on files that another user could have changed.
import { type Stats, statSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';

const STICKY = 0o1000;

/**
 * Returns the first path that an untrusted user can change. The trusted users are root, the caller of sudo and the
 * owner of the running program. Returns undefined if there is no such path or we are not root. A missing path counts as
 * trusted, because its directory determines who could create it.
 */
export function findUntrustedPath(paths: readonly string[]): string | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const trusted = [
    { uid: 0, gid: 0 },
    owner(process.env['SUDO_UID'], process.env['SUDO_GID']),
    statIfExists(process.argv[1] ?? ''),
  ];
  return paths.find((candidate) => {
    const stats = statIfExists(candidate);
    if (stats === undefined) return false;
    // In a sticky directory such as /tmp, users can change only their own entries.
    const isShared = stats.isDirectory() && (stats.mode & STICKY) !== 0;
    const byGroup = (stats.mode & 0o020) !== 0 && !trusted.some((user) => user?.gid === stats.gid);
    const byOthers = byGroup || (stats.mode & 0o002) !== 0;
    return !trusted.some((user) => user?.uid === stats.uid) || (byOthers && !isShared);
  });
}

/** Returns `directory`, each directory below it on the way to `file`, and `file` itself. */
export function pathsFrom(directory: string, file: string): string[] {
  const parts = path.relative(directory, file).split(path.sep);
  return [directory, ...parts.map((_, index) => path.join(directory, ...parts.slice(0, index + 1)))];
}

function owner(uid: string | undefined, gid: string | undefined): { uid: number; gid: number } | undefined {
  return uid === undefined || gid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}

function statIfExists(file: string): Stats | undefined {
  return statSync(file, { throwIfNoEntry: false });
}
