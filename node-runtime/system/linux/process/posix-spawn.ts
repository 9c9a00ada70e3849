// Starts child processes with posix_spawn(3). node:child_process forks the whole heap, at several times the cost.
import { dlopen, getInt32, getRawPointer } from 'node:ffi';
import { getSystemErrorMessage, getSystemErrorName } from 'node:util';
import { PlumpError } from '../../../common/base/errors.ts';

export interface Program {
  /** A path, or a name that is searched in this process's PATH. */
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** The child gets a session and a process group of its own. */
  readonly isDetached?: boolean;
}

/** One of the two is 0. */
export interface WaitStatus {
  readonly status: number;
  readonly signal: number;
}

/** The system has refused to start a program. The message is the reason alone. */
export class SpawnError extends PlumpError {
  /** The name of the errno, such as E2BIG. */
  readonly reason: string;

  constructor(errno: number) {
    super('PLUMP_SYSTEM', getSystemErrorMessage(-errno));
    this.reason = getSystemErrorName(-errno);
  }
}

const AF_UNIX = 1;
/** SOCK_STREAM | SOCK_CLOEXEC. */
const STREAM = 1 | 0o2000000;
/** POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK. */
const RESET_SIGNALS = 4 | 8;
const POSIX_SPAWN_SETSID = 0x80;
const WNOHANG = 1;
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
  __errno_location: { arguments: [], return: 'pointer' },
  waitpid: { arguments: ['i32', 'pointer', 'i32'], return: 'i32' },
});

/**
 * Starts a child in the calling thread's network namespace, with default signal handling, and returns its PID.
 * @param descriptors become the child's 0, 1, 2 and so on. None may be lower than its position in the list.
 * @throws SpawnError
 */
export function posixSpawn({ file, args, env, cwd, isDetached }: Program, descriptors: readonly number[]): number {
  const argv = stringArray([file, ...args]);
  const envp = stringArray(
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`])),
  );
  const [actions, attributes, pid] = [Buffer.alloc(OPAQUE_BYTES), Buffer.alloc(OPAQUE_BYTES), Buffer.alloc(4)];
  libc.posix_spawnattr_init(attributes);
  libc.posix_spawnattr_setflags(attributes, RESET_SIGNALS | (isDetached === true ? POSIX_SPAWN_SETSID : 0));
  libc.posix_spawnattr_setsigdefault(attributes, Buffer.alloc(OPAQUE_BYTES, 0xff));
  libc.posix_spawn_file_actions_init(actions);
  descriptors.forEach((fd, target) => void libc.posix_spawn_file_actions_adddup2(actions, fd, target));
  if (cwd !== undefined) libc.posix_spawn_file_actions_addchdir_np(actions, cwd);
  const error = libc.posix_spawnp(pid, file, actions, attributes, argv, envp);
  libc.posix_spawn_file_actions_destroy(actions);
  if (error !== 0) throw new SpawnError(error);
  return pid.readInt32LE(0);
}

/** Returns the two ends of a new stream socket. A child inherits neither unless it is given one. @throws SpawnError */
export function socketPair(): readonly [number, number] {
  const pair = Buffer.alloc(8);
  if (libc.socketpair(AF_UNIX, STREAM, 0, pair) !== 0) throw new SpawnError(getInt32(libc.__errno_location(), 0));
  return [pair.readInt32LE(0), pair.readInt32LE(4)];
}

/** Reaps a child of {@link posixSpawn} if it has ended. Until then its PID cannot be reused. */
export function reap(pid: number): WaitStatus | undefined {
  const result = Buffer.alloc(4);
  if (libc.waitpid(pid, result, WNOHANG) !== pid) return undefined;
  const word = result.readInt32LE(0);
  const signal = word & 0x7f;
  return { status: signal === 0 ? (word >> 8) & 0xff : 0, signal };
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
