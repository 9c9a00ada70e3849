// Notices through fanotify(7) that a process of this machine, rather than the NFS server, writes to a file.
import { closeSync, readSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import { readText } from '../../linux/read-text.ts';

/** FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_FID. With the last, the kernel does not open the file for each event. */
const INIT_FLAGS = 0x1 | 0x2 | 0x200;
const FAN_MARK_ADD = 0x1;
const FAN_MODIFY = 0x2n;
const AT_FDCWD = -100;
/** The position of `pid` in struct fanotify_event_metadata. */
const PID_OFFSET = 20;

const { functions: libc } = dlopen(null, {
  fanotify_init: { arguments: ['u32', 'u32'], return: 'i32' },
  fanotify_mark: { arguments: ['i32', 'u32', 'u64', 'i32', 'string'], return: 'i32' },
});

export interface LocalWrites extends Disposable {
  /** Whether a local process has written to the file since the previous call. */
  happened(): boolean;
}

/** Returns undefined if the kernel or the file system does not support this. */
export function watchLocalWrites(file: string): LocalWrites | undefined {
  const fd = libc.fanotify_init(INIT_FLAGS, 0);
  if (fd < 0) return undefined;
  if (libc.fanotify_mark(fd, FAN_MARK_ADD, FAN_MODIFY, AT_FDCWD, file) !== 0) {
    closeSync(fd);
    return undefined;
  }
  return {
    // A writer that has already exited has no name, and cannot have been one of the server's threads.
    happened: () => readWriters(fd).some((pid) => pid > 0 && readText(`/proc/${pid}/comm`) !== 'nfsd\n'),
    [Symbol.dispose]: () => closeSync(fd),
  };
}

/** The kernel merges the events of one process, so a single read has enough of them. */
function readWriters(fd: number): number[] {
  const events = Buffer.allocUnsafe(16_384);
  const pids: number[] = [];
  try {
    const length = readSync(fd, events);
    for (let at = 0; at < length; at += events.readUInt32LE(at)) pids.push(events.readInt32LE(at + PID_OFFSET));
  } catch {
    // EAGAIN: there are no events.
  }
  return pids;
}
