// Reads a small file that another user may have planted. jobs/home/native/plumpos/command/owned-file.c does the same.
import { closeSync, constants, fstatSync, lstatSync, openSync, readSync, type Stats, statSync } from 'node:fs';
import type { Io } from './verb.ts';

const MAX_BYTES = 1024 * 1024;

export interface OwnedFile {
  /** Why the file is not to be obeyed, as the rest of a sentence that starts with its name. */
  distrust?: string | undefined;
  bytes?: Buffer;
  /** Why there are no bytes. */
  error?: unknown;
  /** False for a directory, a FIFO, a device or a broken link. */
  mayHaveText: boolean;
}

/**
 * Reads a regular file of at most 1 MiB, and never blocks. The file and a link to it must belong to the caller, to root
 * or, for root, to the user who called sudo. Returns undefined if there is no such file.
 * @param checksMode whether a file that others may write is distrusted too.
 */
export function readOwnedFile(file: string, env: Io['env'], checksMode: boolean): OwnedFile | undefined {
  const found: OwnedFile = { mayHaveText: true };
  const checkOwner = (stats: Stats) => (found.distrust ??= distrustOf(stats, env, checksMode));
  const check = (stats: Stats) => {
    checkOwner(stats);
    found.mayHaveText = stats.isFile();
    if (!stats.isFile()) throw new Error('it is not a regular file');
    if (stats.size > MAX_BYTES) throw new Error('it is larger than 1 MiB');
    return stats.size;
  };
  let fd: number | undefined;
  try {
    const entry = lstatSync(file);
    checkOwner(entry);
    // Opening a device can have effects, so the type is checked first. The name may change hands before it is opened.
    check(statSync(file));
    const { O_NONBLOCK, O_NOCTTY, O_NOFOLLOW } = constants;
    fd = openSync(file, O_NONBLOCK | O_NOCTTY | (entry.isSymbolicLink() ? 0 : O_NOFOLLOW));
    found.bytes = readBytes(fd, check(fstatSync(fd)));
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    const isMissing = code === 'ENOENT' || code === 'ENOTDIR';
    if (isMissing && found.distrust === undefined) return undefined;
    if (isMissing || code === 'ELOOP') found.mayHaveText = false;
    found.error = error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return found;
}

function distrustOf(stats: Stats, env: Io['env'], checksMode: boolean): string | undefined {
  const uid = process.geteuid?.();
  const isOurs = stats.uid === 0 || stats.uid === uid || (uid === 0 && env['SUDO_UID'] === String(stats.uid));
  if (!isOurs) return `belongs to another user (uid ${stats.uid})`;
  // Only a user's private group may write. On root's files, that bit usually stands for an ACL.
  const othersWrite = stats.gid === stats.uid && stats.uid !== 0 ? 0o002 : 0o022;
  return checksMode && stats.isFile() && (stats.mode & othersWrite) !== 0 ? 'is writable by other users' : undefined;
}

function readBytes(fd: number, size: number): Buffer {
  const bytes = Buffer.alloc(size);
  let length = 0;
  for (let count = 1; length < size && count > 0; length += count)
    count = readSync(fd, bytes, length, size - length, null);
  return bytes.subarray(0, length);
}
