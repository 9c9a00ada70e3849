import { closeSync, openSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import path from 'node:path';

/** openat2(2), which the C library has no function for. */
const OPENAT2 = 437n;
const O_PATH = 0o10000000;
const O_CLOEXEC = 0o2000000;
/** No other file system, whatever links lead to, and no links of /proc. */
const RESOLVE = 0x01 | 0x02;

const { functions: libc } = dlopen(null, {
  syscall: { arguments: ['i64', 'i64', 'string', 'pointer', 'i64'], return: 'i64' },
});

/**
 * Does something with a file that a user has named, by a path in /proc/self/fd: only if it is in the file system that is mounted at `mount`.
 * Any other may be silent, and whoever looks at it would wait for good. Undefined when it is not there.
 * @param mount a file system of this machine's own, above the file
 */
export function withFileOn<T>(mount: string, file: string, look: (file: string) => T): T | undefined {
  const how = Buffer.alloc(24);
  how.writeBigUInt64LE(BigInt(O_PATH | O_CLOEXEC), 0);
  how.writeBigUInt64LE(BigInt(RESOLVE), 16);
  const top = openSync(mount, O_PATH | O_CLOEXEC);
  try {
    const fd = Number(libc.syscall(OPENAT2, BigInt(top), path.relative(mount, file), how, BigInt(how.length)));
    if (fd < 0) return undefined;
    try {
      return look(`/proc/self/fd/${fd}`);
    } finally {
      closeSync(fd);
    }
  } finally {
    closeSync(top);
  }
}
