// The options and the lock that the `package` commands share.
import { hash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import type { Io } from '#runtime/common/cli/verb.ts';
import { cacheFolder } from '../../cache/cache-folder.ts';
import { lock } from '../../cache/lock.ts';

export const PACKAGE_OPTIONS = {
  packages: { type: 'string', value: 'DIR', default: 'packages', help: 'directory of the add-ons and their list' },
  json: { type: 'flag', help: 'print the result as JSON' },
} as const;

/** Keeps two commands from editing one list at the same time. */
export async function lockList(directory: string, io: Io): Promise<AsyncDisposable> {
  const cache = cacheFolder(io.env);
  await mkdir(cache, { recursive: true });
  return lock(path.join(cache, `list-${hash('sha256', directory).slice(0, 16)}.lock`), {
    signal: io.signal,
    notice: io.err,
  });
}
