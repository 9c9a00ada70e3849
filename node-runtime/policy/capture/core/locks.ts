// The file locks of a captured tree, and the steps that pass them to the copies.
import type { Descriptor, ProcessTree } from './process.ts';
import { callsOf, deputyCall, later, littleEndian, type Step } from './step.ts';

/** One `lock:` line of a descriptor's fdinfo. */
export interface Lock {
  readonly descriptor: Descriptor;
  /** A POSIX lock belongs to the process. A FLOCK or OFDLCK belongs to the open file description. */
  readonly kind: string;
  readonly isWrite: boolean;
  readonly start: bigint;
  /** 0 stands for all bytes from the start on. */
  readonly length: bigint;
}

const LOCK_LINE = /^lock:\s+\d+: (\S+)\s+\S+\s+(\S+) \S+ \S+ (\d+) (\d+|EOF)$/gm;
const FCNTL_COMMANDS: Readonly<Record<string, number>> = { POSIX: 6, OFDLCK: 37 };
const FLOCK = { shared: 1, exclusive: 2, withoutWaiting: 4 } as const;

export function locksOf(descriptor: Descriptor): Lock[] {
  return [...descriptor.info.matchAll(LOCK_LINE)].map(([, kind = '', mode, start = '0', end = 'EOF']) => ({
    descriptor,
    kind,
    isWrite: mode === 'WRITE',
    start: BigInt(start),
    length: end === 'EOF' ? 0n : BigInt(end) - BigInt(start) + 1n,
  }));
}

export function isLease({ kind }: Lock): boolean {
  return kind !== 'FLOCK' && FCNTL_COMMANDS[kind] === undefined;
}

/** A copy takes its shared locks beside the original, once it has its descriptors. */
export function sharedLockSteps(pid: number, locks: readonly Lock[]): Step[] {
  return locks.filter(({ isWrite, descriptor }) => !isWrite && descriptor.pid === pid).map(takeStep);
}

/**
 * The copies take the exclusive locks once the deputy has closed its descriptors, and the other originals are dead.
 * Duplicates show the same lock, and taking it again changes nothing.
 */
export function exclusiveLockSteps([first]: ProcessTree, locks: readonly Lock[]): Step[] {
  const own = new Set(locks.flatMap(({ descriptor: { pid, fd } }) => (pid === first.pid ? fd : [])));
  const closing = [...own].map((fd) => deputyCall(first.pid, 'close', fd));
  const ofMappings = new Set(locks.flatMap(({ descriptor }) => (descriptor.mapping === undefined ? [] : descriptor)));
  const leaving = [...ofMappings].map(({ pid, fd, target }) => callsOf(pid, `locking ${target}`)('close', fd));
  return [...closing, ...locks.filter(({ isWrite }) => isWrite).map(takeStep), ...leaving].map(later);
}

function takeStep({ descriptor: { pid, fd, target }, kind, isWrite, start, length }: Lock): Step {
  const call = callsOf(pid, `locking ${target}`);
  const command = FCNTL_COMMANDS[kind];
  return command === undefined
    ? call('flock', fd, (isWrite ? FLOCK.exclusive : FLOCK.shared) | FLOCK.withoutWaiting)
    : call('fcntl', fd, command, littleEndian(8, Number(isWrite), start, length, 0));
}
