// Marks cache entries as recently used.
import { utimes } from 'node:fs/promises';

/** Sets the modification times to now, so that sweepCache keeps these entries. */
export async function touch(files: readonly string[]): Promise<void> {
  const now = new Date();
  // This fails for the entries of another user, which are still usable.
  await Promise.all(files.map((file) => utimes(file, now, now).catch(() => {})));
}
