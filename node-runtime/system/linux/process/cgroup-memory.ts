// Reads how much memory a cgroup uses, and how much of that is cache. Sizes are bytes.
import { readText } from '../files/read-text.ts';

/** The entries of memory.stat that MemAvailable counts as available. */
const CACHE = /(?<=^(?:active_file|inactive_file|slab_reclaimable) )\d+$/gm;

export function readCgroupMemory(directory: string): { readonly used: number; readonly cache: number } {
  const entries: readonly string[] = readText(`${directory}/memory.stat`).match(CACHE) ?? [];
  const cache = entries.reduce((sum, bytes) => sum + Number(bytes), 0);
  return { used: Math.max(0, Number(readText(`${directory}/memory.current`)) - cache), cache };
}

/** Returns how much of this process's file cache its cgroup's memory.min protects. */
export function ownProtectedCache(): number {
  const directory = `/sys/fs/cgroup${/^0::(.*)$/m.exec(readText('/proc/self/cgroup'))?.[1] ?? ''}`;
  const min = Number(readText(`${directory}/memory.min`));
  if (!(min > 0)) return 0;
  const { used, cache } = readCgroupMemory(directory);
  return Math.max(0, Math.min(cache, min - used));
}
