// Locates the cache, which contains downloaded packages, unpacked tools and the results of build steps.
import path from 'node:path';

/** Returns `PLUMPOS_CACHE`, or else `plumpos` in the user's cache directory (XDG Base Directory Specification). */
export function cacheFolder(env: Readonly<Record<string, string | undefined>>): string {
  if (env['PLUMPOS_CACHE']) return path.resolve(env['PLUMPOS_CACHE']);
  return path.join(env['XDG_CACHE_HOME'] || path.join(env['HOME'] || '/', '.cache'), 'plumpos');
}
