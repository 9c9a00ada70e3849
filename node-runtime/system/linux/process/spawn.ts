// Starts a child process with an input and with sockets for its outputs, and waits for its exit.
import { dlopen } from 'node:ffi';
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import os from 'node:os';
import { PlumpError } from '../../../common/base/errors.ts';
import { BulkSocket } from '../net/bulk-socket.ts';
import { posixSpawn, type Program, reap, socketPair } from './posix-spawn.ts';

/** What to start. */
export interface SpawnRequest extends Program {
  /** The whole standard input, which the child reads from a memfd. Without it, the child reads its first socket. */
  readonly input: Uint8Array | undefined;
  /** The number of sockets that the child gets as its descriptors 1, 2 and 3. */
  readonly streams: number;
}

/** How a child ended: with an exit status, or by the signal of this name. */
export interface ChildExit {
  readonly status?: number;
  readonly signal?: string;
}

/** A running child. */
export interface Child {
  /** Our ends of the child's descriptors 1, 2 and 3. The last one is a {@link BulkSocket}. */
  readonly streams: readonly Socket[];
  readonly exited: Promise<ChildExit>;
  /** Like `exited`, but it also waits until every stream has closed. */
  readonly closed: Promise<ChildExit>;
  /** Sends SIGKILL, unless the child has exited. */
  kill(): void;
  /** Sends a short text and a zero byte, which the child can read from its descriptor 1. Returns false if that is closed. */
  wake(text?: string): boolean;
}

const MFD_CLOEXEC = 1;
/** The interval of the slow checks. It grows to a tenth of the child's age, because some children run for days. */
const SLOW_CHECK = { minMs: 500, maxMs: 10_000 } as const;

const { functions: libc } = dlopen(null, {
  memfd_create: { arguments: ['string', 'u32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/**
 * Starts a child in the calling thread's network namespace, with default signal handling and none of our descriptors.
 * @throws PlumpError PLUMP_SYSTEM with the reason alone, if the program cannot be started
 */
export function spawnChild(request: SpawnRequest): Child {
  const { input } = request;
  const ours: number[] = [];
  const theirs = input === undefined ? [] : [memfdWith(input)];
  let pid: number;
  try {
    while (ours.length < request.streams) {
      const [own, other] = socketPair();
      ours.push(own);
      theirs.push(other);
    }
    pid = posixSpawn(request, input === undefined ? [...theirs.slice(0, 1), ...theirs] : theirs);
  } catch (error) {
    for (const fd of ours) libc.close(fd);
    throw error;
  } finally {
    for (const fd of theirs) libc.close(fd);
  }
  const streams = ours.map((fd, index) =>
    index > 1 ? new BulkSocket(fd) : new Socket({ fd, readable: true, writable: input === undefined }),
  );
  const wake = (text = '') => streams[0]?.destroyed === false && sendAll(ours[0] as number, Buffer.from(`${text}\0`));
  return { ...watch(pid, streams), wake };
}

function sendAll(fd: number, bytes: Buffer): boolean {
  try {
    return writeSync(fd, bytes) === bytes.length;
  } catch {
    return false;
  }
}

/**
 * Reaps the child. Node.js can wait neither on a pidfd nor, in a worker thread, for SIGCHLD. An exit closes the child's
 * streams a moment before it can be reaped, so their end starts quick checks. Slow ones cover streams that its own
 * children keep open.
 */
function watch(pid: number, streams: readonly Socket[]): Omit<Child, 'wake'> {
  const { promise: exited, resolve } = Promise.withResolvers<ChildExit>();
  let exit: ChildExit | undefined;
  const startedAt = performance.now();
  const slowMs = () => Math.min(SLOW_CHECK.maxMs, Math.max(SLOW_CHECK.minMs, (performance.now() - startedAt) / 10));
  let timer = setTimeout(() => check(slowMs()), slowMs());
  const check = (nextMs: number) => {
    clearTimeout(timer);
    exit ??= exitOf(pid);
    if (exit !== undefined) resolve(exit);
    else timer = setTimeout(() => check(Math.min(2 * nextMs, slowMs())), nextMs);
  };
  const ends = streams.map((stream) => new Promise((closed) => stream.on('error', () => {}).once('close', closed)));
  void ends[0]?.then(() => check(1));
  const kill = () => void (exit === undefined && process.kill(pid, 'SIGKILL'));
  return { streams, exited, closed: Promise.all(ends).then(() => exited), kill };
}

/** Reaps the child if it has ended. */
function exitOf(pid: number): ChildExit | undefined {
  const exit = reap(pid);
  if (exit === undefined || exit.signal === 0) return exit && { status: exit.status };
  const name = Object.entries(os.constants.signals).find(([, number]) => number === exit.signal)?.[0];
  return { signal: name ?? `signal ${exit.signal}` };
}

/**
 * `wg` and `nft` open /dev/stdin, which fails with ENXIO on a socket. A regular file is no option, because the input
 * may contain keys.
 */
function memfdWith(bytes: Uint8Array): number {
  const fd = libc.memfd_create('input', MFD_CLOEXEC);
  if (fd < 0) throw new PlumpError('PLUMP_SYSTEM', 'memfd_create failed');
  // An explicit position leaves the file offset at 0, where the child starts to read.
  if (bytes.length > 0) writeSync(fd, bytes, 0, bytes.length, 0);
  return fd;
}
