// Locates the directory that holds the sockets of a running lab.

import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The maximum path of a Unix socket (108 bytes with the NUL, see unix(7)) minus the longest name in the directory. */
const MAX_PATH_BYTES = 107 - '/head9-99'.length;

/** Returns `PLUMPOS_LAB`, which lets a user run several labs, or a per-user directory in /tmp. */
export function labDirectory(env: Readonly<Record<string, string | undefined>>): string {
  const directory = path.resolve(env['PLUMPOS_LAB'] || `/tmp/plumpos-lab-${process.getuid?.()}`);
  if (Buffer.byteLength(directory) > MAX_PATH_BYTES)
    throw new PlumpError('PLUMP_USAGE', `PLUMPOS_LAB is too long for the sockets in it: ${directory}`);
  return directory;
}

/** Returns the socket on which the `plumpos lab` commands reach the lab process. */
export function controlSocket(directory: string): string {
  return path.join(directory, 'control');
}
