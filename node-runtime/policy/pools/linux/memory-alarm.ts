// The memory.high of the jobs' parent cgroup, and the kernel's notifications about it.
import { writeFileSync } from 'node:fs';
import { watchCgroup } from '../../../jobs/host/linux/cgroup-events.ts';
import { readCgroupMemory } from '../../../system/linux/process/cgroup-memory.ts';
import type { MemoryAlarm } from '../core/memory-guard.ts';

/** Sets the size above which the kernel slows down the tasks below this cgroup, or lifts it. */
export function setMemoryHigh(directory: string, bytes: number | undefined): void {
  writeFileSync(`${directory}/memory.high`, String(bytes ?? 'max'));
}

/** @param watchdog lifts the limit if the agent dies. The alarm disposes it. */
export function openMemoryAlarm(directory: string, watchdog: Disposable, ring: () => void): MemoryAlarm {
  const watch = watchCgroup(directory, ring, 'memory.events');
  return {
    jobs: () => readCgroupMemory(directory),
    set: (bytes) => setMemoryHigh(directory, bytes),
    [Symbol.dispose]() {
      watch?.[Symbol.dispose]();
      watchdog[Symbol.dispose]();
      setMemoryHigh(directory, undefined);
    },
  };
}
