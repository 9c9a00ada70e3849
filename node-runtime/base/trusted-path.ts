import { type Stats, statSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';

const STICKY = 0o1000;

/**
 * The first of these files or folders that somebody may change by whom root should not be told what to do: neither root, nor who
 * called sudo, nor the owner of the program that runs. Undefined: there is none, or this is not root. What is not there counts as
 * trusted: its folder says who could put it there.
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
    // In such a folder, /tmp, everybody changes his own only.
    const isShared = state.isDirectory() && (state.mode & STICKY) !== 0;
    const byGroup = (state.mode & 0o020) !== 0 && !known.some((each) => each?.gid === state.gid);
    const byOthers = byGroup || (state.mode & 0o002) !== 0;
    return !known.some((each) => each?.uid === state.uid) || (byOthers && !isShared);
  });
}

/** A file, and the folders between it and this one, which is one, too. */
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
