import { close, closeSync, fstatSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import { readDescriptor } from '../../linux/task-facts.ts';

const PTY = /^\/dev\/pts\/\d+$/;

const { functions: libc } = dlopen(null, {
  pidfd_open: { arguments: ['i32', 'u32'], return: 'i32' },
  pidfd_getfd: { arguments: ['i32', 'i32', 'u32'], return: 'i32' },
  // That of node:tty looks at what is no terminal, too, and would wait for it.
  isatty: { arguments: ['i32'], return: 'i32' },
});

/**
 * Wall clock (ms since 1970) at which a program last read from the terminal it has as one of its first descriptors, to eight seconds;
 * undefined when it has none. It is looked at by a descriptor of our own: what the program has there it may exchange at any moment for a
 * file of a home that does not answer.
 */
export function terminalReadAt(hostPid: number): number | undefined {
  const task = libc.pidfd_open(hostPid, 0);
  if (task < 0) return undefined;
  try {
    for (const theirs of [0, 1, 2]) {
      // To close even a copy of a file of NFS or FUSE waits for its server.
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
