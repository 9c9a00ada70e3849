// Reads and sets the CPUs on which a thread may run.
import { dlopen } from 'node:ffi';

const { functions: libc } = dlopen(null, {
  sched_getaffinity: { arguments: ['i32', 'u64', 'pointer'], return: 'i32' },
  sched_setaffinity: { arguments: ['i32', 'u64', 'pointer'], return: 'i32' },
});

/** The size of glibc's cpu_set_t. */
export const MAX_AFFINITY_CPUS = 1024;

function maskOf(cpus: readonly number[]): Buffer {
  const mask = Buffer.alloc(MAX_AFFINITY_CPUS / 8);
  for (const cpu of cpus) mask.writeUInt8(mask.readUInt8(cpu >> 3) | (1 << (cpu & 7)), cpu >> 3);
  return mask;
}

/** Returns false also for a thread that has exited. */
export function hasAffinity(thread: number, cpus: readonly number[]): boolean {
  const mask = maskOf([]);
  return libc.sched_getaffinity(thread, BigInt(mask.length), mask) === 0 && mask.equals(maskOf(cpus));
}

/** Does nothing for a thread that has exited. */
export function setAffinity(thread: number, cpus: readonly number[]): void {
  const mask = maskOf(cpus);
  libc.sched_setaffinity(thread, BigInt(mask.length), mask);
}
