// Starts child processes with posix_spawn(3). node:child_process forks the agent, at ten times the cost.
import { dlopen, getRawPointer } from 'node:ffi';
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import os from 'node:os';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../base/errors.ts';
import { BulkSocket } from './bulk-socket.ts';

/** What to start. */
export interface SpawnRequest {
  /** A path, or a name that is searched in PATH. */
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The whole standard input. The child reads it from a memfd. */
  readonly input: Uint8Array;
  /** The number of sockets that the child gets as its descriptors 1, 2 and 3. */
  readonly streams: number;
  readonly cwd?: string;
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

const AF_UNIX = 1;
/** SOCK_STREAM | SOCK_CLOEXEC. */
const STREAM = 1 | 0o2000000;
const MFD_CLOEXEC = 1;
/** POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK. */
const RESET_SIGNALS = 4 | 8;
const WNOHANG = 1;
/** The interval of the slow checks. It grows to a tenth of the child's age, because some children run for days. */
const SLOW_CHECK = { minMs: 500, maxMs: 10_000 } as const;
/** The opaque structures of posix_spawn and a sigset_t fit into this, in glibc and in musl. */
const OPAQUE_BYTES = 512;
const POINTER_BYTES = process.arch === 'ia32' ? 4 : 8;

const { functions: libc } = dlopen(null, {
  posix_spawnp: { arguments: ['pointer', 'string', 'pointer', 'pointer', 'pointer', 'pointer'], return: 'i32' },
  posix_spawn_file_actions_init: { arguments: ['pointer'], return: 'i32' },
  posix_spawn_file_actions_adddup2: { arguments: ['pointer', 'i32', 'i32'], return: 'i32' },
  posix_spawn_file_actions_addchdir_np: { arguments: ['pointer', 'string'], return: 'i32' },
  posix_spawn_file_actions_destroy: { arguments: ['pointer'], return: 'i32' },
  posix_spawnattr_init: { arguments: ['pointer'], return: 'i32' },
  posix_spawnattr_setflags: { arguments: ['pointer', 'i32'], return: 'i32' },
  posix_spawnattr_setsigdefault: { arguments: ['pointer', 'pointer'], return: 'i32' },
  socketpair: { arguments: ['i32', 'i32', 'i32', 'pointer'], return: 'i32' },
  memfd_create: { arguments: ['string', 'u32'], return: 'i32' },
  waitpid: { arguments: ['i32', 'pointer', 'i32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/**
 * Starts a child in the calling thread's network namespace, with default signal handling and none of our descriptors.
 * @throws PlumpError PLUMP_SYSTEM with the reason alone, if the program cannot be started
 */
export function spawnChild(request: SpawnRequest): Child {
  const ours: number[] = [];
  const theirs = [memfdWith(request.input)];
  let pid: number;
  try {
    while (ours.length < request.streams) {
      const pair = Buffer.alloc(8);
      if (libc.socketpair(AF_UNIX, STREAM, 0, pair) !== 0) throw new PlumpError('PLUMP_SYSTEM', 'socketpair failed');
      ours.push(pair.readInt32LE(0));
      theirs.push(pair.readInt32LE(4));
    }
    pid = start(request, theirs);
  } catch (error) {
    for (const fd of ours) libc.close(fd);
    throw error;
  } finally {
    for (const fd of theirs) libc.close(fd);
  }
  const streams = ours.map((fd, index) =>
    index > 1 ? new BulkSocket(fd) : new Socket({ fd, readable: true, writable: false }),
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

/** Returns the PID. `descriptors` become the child's 0, 1, 2 and so on. */
function start({ file, args, env, cwd }: SpawnRequest, descriptors: readonly number[]): number {
  const argv = stringArray([file, ...args]);
  const envp = stringArray(
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`])),
  );
  const [actions, attributes, pid] = [Buffer.alloc(OPAQUE_BYTES), Buffer.alloc(OPAQUE_BYTES), Buffer.alloc(4)];
  libc.posix_spawnattr_init(attributes);
  libc.posix_spawnattr_setflags(attributes, RESET_SIGNALS);
  libc.posix_spawnattr_setsigdefault(attributes, Buffer.alloc(OPAQUE_BYTES, 0xff));
  libc.posix_spawn_file_actions_init(actions);
  descriptors.forEach((fd, target) => void libc.posix_spawn_file_actions_adddup2(actions, fd, target));
  if (cwd !== undefined) libc.posix_spawn_file_actions_addchdir_np(actions, cwd);
  const error = libc.posix_spawnp(pid, file, actions, attributes, argv, envp);
  libc.posix_spawn_file_actions_destroy(actions);
  if (error !== 0) throw new PlumpError('PLUMP_SYSTEM', getSystemErrorMessage(-error));
  return pid.readInt32LE(0);
}

/** Builds a NULL-terminated `char *[]`. The strings follow the pointers in the same buffer. */
function stringArray(strings: readonly string[]): Buffer {
  if (strings.some((text) => text.includes('\0'))) throw new PlumpError('PLUMP_SYSTEM', 'an argument contains NUL');
  let offset = (strings.length + 1) * POINTER_BYTES;
  const size = strings.reduce((sum, text) => sum + Buffer.byteLength(text) + 1, offset);
  // An ArrayBuffer of its own never moves, unlike a small typed array on the JavaScript heap.
  const bytes = Buffer.from(new ArrayBuffer(size));
  const base = BigInt(getRawPointer(bytes));
  strings.forEach((text, index) => {
    const address = base + BigInt(offset);
    if (POINTER_BYTES === 8) bytes.writeBigUInt64LE(address, index * 8);
    else bytes.writeUInt32LE(Number(address), index * 4);
    offset += bytes.write(text, offset) + 1;
  });
  return bytes;
}

/** Reaps the child if it has ended. */
function exitOf(pid: number): ChildExit | undefined {
  const result = Buffer.alloc(4);
  if (libc.waitpid(pid, result, WNOHANG) !== pid) return undefined;
  const word = result.readInt32LE(0);
  const signal = word & 0x7f;
  if (signal === 0) return { status: (word >> 8) & 0xff };
  const name = Object.entries(os.constants.signals).find(([, number]) => number === signal)?.[0];
  return { signal: name ?? `signal ${signal}` };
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
