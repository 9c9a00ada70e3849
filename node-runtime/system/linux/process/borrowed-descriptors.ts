// Compares and duplicates the descriptors of other processes.
import { dlopen } from 'node:ffi';
import { closeSync } from 'node:fs';

/** The numbers on x86-64. */
const SYSTEM_CALL = { fcntl: 72, kcmp: 312, pidfdOpen: 434, pidfdGetfd: 438 } as const;
const KCMP_FILE = 0;
/** What the types of kcmp(2) from 1 on compare. Signal handlers cannot be shared without the memory. */
const KCMP_TABLES = ['memory', 'descriptor table', 'working directory'];
const F_GET_SEALS = 1034;

const { functions: libc } = dlopen(null, {
  syscall: { arguments: ['i64', 'i64', 'i64', 'i64', 'i64', 'i64'], return: 'i32' },
});

function systemCall(number: number, a: number, b = 0, c = 0, d = 0, e = 0): number {
  return libc.syscall(BigInt(number), BigInt(a), BigInt(b), BigInt(c), BigInt(d), BigInt(e));
}

/** A descriptor of some process. */
export interface Held {
  readonly pid: number;
  readonly fd: number;
}

/** Whether two descriptors refer to the same open file description. */
export function isSameDescription(a: Held, b: Held): boolean {
  return systemCall(SYSTEM_CALL.kcmp, a.pid, b.pid, KCMP_FILE, a.fd, b.fd) === 0;
}

/** Names what two processes share as threads do, after clone(2) or during vfork(2). */
export function sharedTable(a: number, b: number): string | undefined {
  return KCMP_TABLES.find((_, index) => systemCall(SYSTEM_CALL.kcmp, a, b, index + 1) === 0);
}

/** Calls `use` with a duplicate of the descriptor, which opens nothing anew. Returns undefined if it is closed. */
export function withDuplicate<T>({ pid, fd }: Held, use: (own: number) => T): T | undefined {
  const process = systemCall(SYSTEM_CALL.pidfdOpen, pid);
  const own = process < 0 ? -1 : systemCall(SYSTEM_CALL.pidfdGetfd, process, fd);
  try {
    return own < 0 ? undefined : use(own);
  } finally {
    for (const opened of [process, own]) if (opened >= 0) closeSync(opened);
  }
}

export function readSeals(memfd: Held): number {
  return Math.max(0, withDuplicate(memfd, (own) => systemCall(SYSTEM_CALL.fcntl, own, F_GET_SEALS)) ?? 0);
}
