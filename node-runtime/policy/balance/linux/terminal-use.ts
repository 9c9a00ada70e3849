// Detects interactive jobs by the access time of their terminal.
import { close, closeSync, fstatSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import { readDescriptor } from '../../../system/linux/process/task-facts.ts';

const PTY = /^\/dev\/pts\/\d+$/;

const { functions: libc } = dlopen(null, {
  pidfd_open: { arguments: ['i32', 'u32'], return: 'i32' },
  pidfd_getfd: { arguments: ['i32', 'i32', 'u32'], return: 'i32' },
  // The isatty of node:tty also inspects descriptors that are not terminals, and could block on them.
  isatty: { arguments: ['i32'], return: 'i32' },
});

/**
 * Returns when a process last read from a terminal on its descriptors 0 to 2 (ms since 1970, accurate to 8 s), or
 * undefined if it has none. The descriptor is copied before it is inspected, because the process could at any moment
 * replace it with a file on an unresponsive home.
 */
export function terminalReadAt(hostPid: number): number | undefined {
  const task = libc.pidfd_open(hostPid, 0);
  if (task < 0) return undefined;
  try {
    for (const theirs of [0, 1, 2]) {
      // Skip other files: closing even a copy of a FUSE descriptor waits for its server.
      if (!PTY.test(readDescriptor(hostPid, theirs))) continue;
      const fd = libc.pidfd_getfd(task, theirs, 0);
      if (fd < 0) continue;
      try {
        if (libc.isatty(fd) === 1) return fstatSync(fd).atimeMs;
      } finally {
        close(fd, () => {});
      }
    }
  } finally {
    closeSync(task);
  }
  return undefined;
}
