// Opens a user-supplied path without leaving one file system, so that the agent cannot hang on an unresponsive mount.
import { closeSync, openSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import path from 'node:path';

/** The system call number of openat2(2), for which the C library has no wrapper. */
const OPENAT2 = 437n;
const O_PATH = 0o10000000;
const O_CLOEXEC = 0o2000000;
/** RESOLVE_NO_XDEV | RESOLVE_NO_MAGICLINKS */
const RESOLVE = 0x01 | 0x02;

const { functions: libc } = dlopen(null, {
  syscall: { arguments: ['i64', 'i64', 'string', 'pointer', 'i64'], return: 'i64' },
});

/**
 * Calls `use` with a /proc/self/fd path of the file. Returns undefined if the file does not exist, or if resolving its
 * path would enter another file system.
 * @param mount the mount point of a local file system above the file
 */
export function withFileOn<T>(mount: string, file: string, use: (file: string) => T): T | undefined {
  const how = Buffer.alloc(24);
  how.writeBigUInt64LE(BigInt(O_PATH | O_CLOEXEC), 0);
  how.writeBigUInt64LE(BigInt(RESOLVE), 16);
  const mountFd = openSync(mount, O_PATH | O_CLOEXEC);
  try {
    const fd = Number(libc.syscall(OPENAT2, BigInt(mountFd), path.relative(mount, file), how, BigInt(how.length)));
    if (fd < 0) return undefined;
    try {
      return use(`/proc/self/fd/${fd}`);
    } finally {
      closeSync(fd);
    }
  } finally {
    closeSync(mountFd);
  }
}
