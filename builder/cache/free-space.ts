// Checks before a build that the cache and the output directory are writable and have enough free space.
import { constants, statSync } from 'node:fs';
import { access, readdir, statfs } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';

/** The most that a build writes: to an empty cache, to a cache with tools, to the output, and for `--sources`. */
const WANTED_MB = { emptyCache: 1500, cache: 400, out: 300, sources: 400 } as const;

const ELSEWHERE = 'choose another directory with --out DIR or PLUMPOS_CACHE=DIR';

/**
 * Rejects a build that would fail for lack of space or permission, before anything is downloaded.
 * @throws PlumpError PLUMP_DISK, PLUMP_INPUT or PLUMP_DENIED, naming the directory.
 */
export async function refuseFullDisk(cache: string, out: string, { sources = false } = {}): Promise<void> {
  const warm = (await readdir(path.join(cache, 'trees')).catch(() => [])).length > 0;
  const wanted = {
    [cache]: warm ? WANTED_MB.cache : WANTED_MB.emptyCache,
    [out]: WANTED_MB.out + (sources ? WANTED_MB.sources : 0),
  };
  for (const [folder, megabytes] of Object.entries(wanted)) {
    const part = existingPart(folder);
    await access(part, constants.W_OK).catch((cause: NodeJS.ErrnoException) => {
      const why = cause.code === 'EROFS' ? 'read-only file system' : `no permission to write in ${part}`;
      throw new PlumpError('PLUMP_DENIED', `${folder} cannot be written: ${why}`, { cause, hint: ELSEWHERE });
    });
    const { bavail, bsize } = await statfs(part);
    const free = (bavail * bsize) / 1e6;
    if (free < megabytes)
      throw new PlumpError(
        'PLUMP_DISK',
        `not enough space for a build in ${folder}: ${Math.floor(free)} MB free, ${megabytes} MB needed`,
        { hint: `free some space, or ${ELSEWHERE}` },
      );
  }
}

/** Returns `file` or its nearest ancestor that exists, which must be a directory. */
function existingPart(file: string): string {
  const state = statSync(file, { throwIfNoEntry: false });
  if (state === undefined) return existingPart(path.dirname(file));
  if (!state.isDirectory())
    throw new PlumpError('PLUMP_INPUT', `${file} is a file, but the build needs a directory there`, {
      hint: ELSEWHERE,
    });
  return file;
}
