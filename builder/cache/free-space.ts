// Checks before a build that the cache and the output directory are writable and have enough free space.
import { constants, statSync } from 'node:fs';
import { access, readdir, statfs } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The most that a build writes: to an empty cache, to a cache with tools, to the output, and for `--sources`. */
const REQUIRED_MB = { emptyCache: 1500, cache: 400, out: 300, sources: 400 } as const;

const OTHER_DIRECTORY_HINT = 'choose another directory with --out DIR or PLUMPOS_CACHE=DIR';

/**
 * Rejects a build that would fail for lack of space or permission, before anything is downloaded.
 * @throws PlumpError PLUMP_DISK, PLUMP_INPUT or PLUMP_DENIED, naming the directory.
 */
export async function checkFreeSpace(cache: string, out: string, { sources = false } = {}): Promise<void> {
  const warm = (await readdir(path.join(cache, 'trees')).catch(() => [])).length > 0;
  const required = {
    [cache]: warm ? REQUIRED_MB.cache : REQUIRED_MB.emptyCache,
    [out]: REQUIRED_MB.out + (sources ? REQUIRED_MB.sources : 0),
  };
  for (const [directory, megabytes] of Object.entries(required)) {
    const existing = nearestExistingDirectory(directory);
    await access(existing, constants.W_OK).catch((cause: NodeJS.ErrnoException) => {
      const reason = cause.code === 'EROFS' ? 'read-only file system' : `no permission to write in ${existing}`;
      throw new PlumpError('PLUMP_DENIED', `${directory} cannot be written: ${reason}`, {
        cause,
        hint: OTHER_DIRECTORY_HINT,
      });
    });
    await requireSpace(directory, megabytes);
  }
}

/** @throws PlumpError PLUMP_DISK if the directory's file system has less free space. */
export async function requireSpace(directory: string, megabytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(nearestExistingDirectory(directory));
  const free = (bavail * bsize) / 1e6;
  if (free < megabytes)
    throw new PlumpError(
      'PLUMP_DISK',
      `not enough space for a build in ${directory}: ${Math.floor(free)} MB free, ${megabytes} MB needed`,
      { hint: `free some space, or ${OTHER_DIRECTORY_HINT}` },
    );
}

/** Returns `file` or its nearest ancestor that exists, which must be a directory. */
function nearestExistingDirectory(file: string): string {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return nearestExistingDirectory(path.dirname(file));
  if (!stats.isDirectory())
    throw new PlumpError('PLUMP_INPUT', `${file} is a file, but the build needs a directory there`, {
      hint: OTHER_DIRECTORY_HINT,
    });
  return file;
}
