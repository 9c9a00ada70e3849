// Reads memory usage and memory pressure from /proc.
import { ownProtectedCache } from './process/cgroup-memory.ts';
import { readText } from './files/read-text.ts';

const KB = 1024;
const MB = 1024 * KB;

export function memoryState(): ReturnType<typeof parseMemoryState> & { readonly protectedMB: number } {
  const state = parseMemoryState(readText('/proc/meminfo'), readText('/proc/pressure/memory'));
  return { ...state, protectedMB: ownProtectedCache() / MB };
}

/** The bytes of memory that are available to a new program (MemAvailable). */
export function availableBytes(): number {
  return bytesOf(readText('/proc/meminfo'), 'MemAvailable');
}

/** The free swap space on disks. zram is left out, because it takes RAM itself. */
export function freeDiskSwapBytes(swaps = readText('/proc/swaps')): number {
  const areas = [...swaps.matchAll(/^(?!\/dev\/zram)\S+\s+\w+\s+(\d+)\s+(\d+)/gm)];
  return areas.reduce((sum, [, size, used]) => sum + (Number(size) - Number(used)) * KB, 0);
}

/** The megabytes that are not used at all, not even as a cache (MemFree). */
export function unusedMB(): number {
  return Math.floor(bytesOf(readText('/proc/meminfo'), 'MemFree') / MB);
}

/**
 * @param meminfo the text of /proc/meminfo
 * @param pressure the text of /proc/pressure/memory; empty on a kernel without it, which counts as no pressure
 */
export function parseMemoryState(meminfo: string, pressure: string) {
  const mb = (name: string) => bytesOf(meminfo, name) / MB;
  return {
    somePercent: Number(/^some avg10=([\d.]+)/m.exec(pressure)?.[1] ?? 0),
    minutePercent: Number(/^some .*avg60=([\d.]+)/m.exec(pressure)?.[1] ?? 0),
    freeMB: mb('MemAvailable'),
    totalMB: mb('MemTotal'),
  };
}

function bytesOf(meminfo: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(meminfo)?.[1] ?? 0) * KB;
}
