// Locks a file or directory with flock(2). The lock lasts until every process has closed the descriptor.
import { dlopen } from 'node:ffi';
import { closeSync, openSync } from 'node:fs';

/** LOCK_EX | LOCK_NB. */
const EXCLUSIVE_NOW = 2 | 4;

const { functions: libc } = dlopen(null, { flock: { arguments: ['i32', 'i32'], return: 'i32' } });

export interface FileLock extends Disposable {
  /** A child that inherits this descriptor keeps the lock. */
  readonly fd: number;
}

/** Returns undefined if another process has the lock. */
export function tryLock(file: string): FileLock | undefined {
  const fd = openSync(file, 'r');
  if (libc.flock(fd, EXCLUSIVE_NOW) === 0) return { fd, [Symbol.dispose]: () => closeSync(fd) };
  closeSync(fd);
  return undefined;
}
