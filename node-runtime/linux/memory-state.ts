import { readText } from './read-text.ts';

const KB = 1024;
const MB = 1024 * KB;

/** Memory of this machine now. */
export function memoryState(): ReturnType<typeof parseMemoryState> {
  return parseMemoryState(readText('/proc/meminfo'), readText('/proc/pressure/memory'));
}

/** Bytes of memory a new program could have. */
export function availableBytes(): number {
  return bytesOf(readText('/proc/meminfo'), 'MemAvailable');
}

/** MB of memory that nothing uses, not even as a cache. */
export function unusedMB(): number {
  return Math.floor(bytesOf(readText('/proc/meminfo'), 'MemFree') / MB);
}

/**
 * @param meminfo text of /proc/meminfo
 * @param pressure text of /proc/pressure/memory; empty where the kernel has none: then tasks never wait
 */
export function parseMemoryState(meminfo: string, pressure: string) {
  const mb = (name: string) => bytesOf(meminfo, name) / MB;
  return {
    somePercent: Number(/^some avg10=([\d.]+)/m.exec(pressure)?.[1] ?? 0),
    freeMB: mb('MemAvailable'),
    totalMB: mb('MemTotal'),
  };
}

function bytesOf(meminfo: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(meminfo)?.[1] ?? 0) * KB;
}
