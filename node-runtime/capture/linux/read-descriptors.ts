// Reads the descriptors of processes, and finds out which of them are shared.
import { dlopen } from 'node:ffi';
import { closeSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { ProcessStat } from '../../base/process-stat.ts';
import { touchedMounts } from '../../job/core/home-mounts.ts';
import { readText } from '../../linux/read-text.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import type { UnfollowedMount } from '../../model/guest-ops.ts';
import { fieldOf } from '../core/confinement.ts';
import type { TerminalState } from '../core/job-request.ts';
import type { Descriptor, DescriptorKind } from '../core/process.ts';

/** The numbers on x86-64. */
const SYSTEM_CALL = { kcmp: 312, pidfdOpen: 434, pidfdGetfd: 438 } as const;
const KCMP_FILE = 0;
/** What the types of kcmp(2) from 1 on compare. Signal handlers cannot be shared without the memory. */
const KCMP_TABLES = ['memory', 'descriptor table', 'working directory'];
const TCGETS = 0x5401;
const TIOCGWINSZ = 0x5413;
/** The size of struct termios in the C library of the deputy and the shim. The kernel fills in only its start. */
const TERMIOS_BYTES = 60;
const TERMINAL_NAME = /^\/dev\/(pts\/\d+|tty\w+|console)$/;

const { functions: libc } = dlopen(null, {
  syscall: { arguments: ['i64', 'i64', 'i64', 'i64', 'i64', 'i64'], return: 'i32' },
  ioctl: { arguments: ['i32', 'u32', 'pointer'], return: 'i32' },
});

function systemCall(number: number, a: number, b = 0, c = 0, d = 0, e = 0): number {
  return libc.syscall(BigInt(number), BigInt(a), BigInt(b), BigInt(c), BigInt(d), BigInt(e));
}

/** A descriptor of some process. */
type Held = Pick<Descriptor, 'pid' | 'fd'>;

/** Whether two descriptors refer to the same open file description. */
export function isSameDescription(a: Held, b: Held): boolean {
  return systemCall(SYSTEM_CALL.kcmp, a.pid, b.pid, KCMP_FILE, a.fd, b.fd) === 0;
}

/** Names what two processes share as threads do, after clone(2) or during vfork(2). */
export function sharedTable(a: number, b: number): string | undefined {
  return KCMP_TABLES.find((_, index) => systemCall(SYSTEM_CALL.kcmp, a, b, index + 1) === 0);
}

/** Returns the descriptors of each process. */
export async function readTreeDescriptors(
  tree: readonly ProcessStat[],
  unexported: readonly UnfollowedMount[],
): Promise<Descriptor[][]> {
  const firstOfEach = new Map<string, Descriptor[]>();
  const all: Descriptor[][] = [];
  let descriptions = 0;
  for (const process of tree) {
    const { pid } = process;
    const own: Descriptor[] = [];
    for (const { fd, target } of readDescriptors(pid).toSorted((a, b) => a.fd - b.fd)) {
      const info = readText(`/proc/${pid}/fdinfo/${fd}`);
      if (target === '' || info === '') continue;
      const earlier = firstOfEach.get(target) ?? [];
      const twin = earlier.find((other) => isSameDescription(other, { pid, fd }));
      const { kind, size = 0n } = twin ?? (await examine(process, fd, target, unexported));
      const [flags, offset] = [Number.parseInt(fieldOf(info, 'flags'), 8), BigInt(fieldOf(info, 'pos'))];
      const descriptor = {
        pid,
        fd,
        kind,
        target,
        flags,
        offset,
        size,
        info,
        description: twin?.description ?? descriptions++,
      };
      if (twin === undefined) firstOfEach.set(target, [...earlier, descriptor]);
      own.push(descriptor);
    }
    all.push(own);
  }
  return all;
}

async function examine(
  { pid, terminal }: ProcessStat,
  fd: number,
  target: string,
  unexported: readonly UnfollowedMount[],
): Promise<{ readonly kind: DescriptorKind; readonly size?: bigint }> {
  if (!target.startsWith('/'))
    return { kind: target.startsWith('pipe:') ? 'pipe' : target.startsWith('socket:') ? 'socket' : 'other' };
  if (touchedMounts(unexported, [target]).length > 0) return { kind: 'unexported' };
  const file = await stat(`/proc/${pid}/fd/${fd}`).catch(() => undefined);
  if (file === undefined) return { kind: 'unexported' };
  if (file.isFile()) return { kind: 'file', size: BigInt(file.size) };
  if (file.isDirectory()) return { kind: 'directory' };
  if (file.isFIFO()) return { kind: 'fifo' };
  // As for `plumpos run`, only the controlling terminal counts if there is one.
  const isOwnTerminal = terminal === 0 ? TERMINAL_NAME.test(target) : target === '/dev/tty' || file.rdev === terminal;
  return { kind: file.isCharacterDevice() && isOwnTerminal ? 'terminal' : 'device' };
}

/** Duplicates the process's descriptor instead of opening the device. Returns undefined if it is no terminal. */
export function readTerminal({ pid, fd }: Held): TerminalState | undefined {
  const process = systemCall(SYSTEM_CALL.pidfdOpen, pid);
  const own = process < 0 ? -1 : systemCall(SYSTEM_CALL.pidfdGetfd, process, fd);
  const [termios, size] = [Buffer.alloc(TERMIOS_BYTES), Buffer.alloc(8)];
  const isTerminal = own >= 0 && libc.ioctl(own, TCGETS, termios) === 0 && libc.ioctl(own, TIOCGWINSZ, size) === 0;
  for (const opened of [process, own]) if (opened >= 0) closeSync(opened);
  return isTerminal ? { rows: size.readUInt16LE(0), columns: size.readUInt16LE(2), termios } : undefined;
}
