// Evicts old entries from the cache.
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';

const DAY_MS = 86_400_000;

/** An entry in each of these directories is removed when it has not been used for this many days. */
const RETENTION_DAYS = { steps: 14, trees: 30, unpacked: 30, debs: 30, sources: 30, objects: 3 } as const;

/** Matches temporary directories. A killed build leaves them behind, and they are removed after a day. */
const TEMPORARY_NAME = /^\.(build|work|fetch)-|\.[A-Za-z0-9]{6}$/;

/** Removes entries that have not been used recently, and the temporary directories of killed builds. */
export async function sweepCache(cache: string, now: number = Date.now()): Promise<void> {
  const isOlderThan = async (file: string, days: number) => {
    const stats = await stat(file).catch(() => undefined);
    return stats !== undefined && now - stats.mtimeMs > days * DAY_MS;
  };
  const sweep = async (directory: string, days: (name: string) => number) => {
    for (const name of await readdir(directory).catch(() => [])) {
      const file = path.join(directory, name);
      if (await isOlderThan(file, days(name))) await rm(file, { recursive: true, force: true });
    }
  };
  await sweep(cache, (name) => (name.startsWith('.build-') ? 1 : Number.POSITIVE_INFINITY));
  for (const [part, days] of Object.entries(RETENTION_DAYS))
    await sweep(path.join(cache, part), (name) => (TEMPORARY_NAME.test(name) ? 1 : days));
}
