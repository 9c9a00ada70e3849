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
  const known = [
    { uid: 0, gid: 0 },
    owner(process.env['SUDO_UID'], process.env['SUDO_GID']),
    stateOf(process.argv[1] ?? ''),
  ];
  return paths.find((one) => {
    const state = stateOf(one);
    if (state === undefined) return false;
    // In a sticky directory such as /tmp, users can change only their own entries.
    const isShared = state.isDirectory() && (state.mode & STICKY) !== 0;
    const byGroup = (state.mode & 0o020) !== 0 && !known.some((each) => each?.gid === state.gid);
    const byOthers = byGroup || (state.mode & 0o002) !== 0;
    return !known.some((each) => each?.uid === state.uid) || (byOthers && !isShared);
  });
}

/** Returns `directory`, each directory below it on the way to `file`, and `file` itself. */
export function pathsFrom(folder: string, file: string): string[] {
  const parts = path.relative(folder, file).split(path.sep);
  return [folder, ...parts.map((_, index) => path.join(folder, ...parts.slice(0, index + 1)))];
}

function owner(uid: string | undefined, gid: string | undefined): { uid: number; gid: number } | undefined {
  return uid === undefined || gid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}

function stateOf(file: string): Stats | undefined {
  return statSync(file, { throwIfNoEntry: false });
}
