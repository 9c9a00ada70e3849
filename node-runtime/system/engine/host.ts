// What the engine program (native/) gives to JavaScript: C functions, raw memory and QuickJS's job queue.

/** An argument of a C function. A string is passed as UTF-8 with a null byte, and a typed array as its address. */
export type CArgument = number | bigint | string | ArrayBufferView | null | undefined;
export type CFunction = (...args: CArgument[]) => number;

interface Host {
  /** The functions of native/functions.h. */
  readonly libc: Readonly<Record<string, CFunction>>;
  readonly argv: string[];
  /** `NAME=value` strings. */
  readonly environment: readonly string[];
  readonly pointerBytes: 4 | 8;
  readonly version: string;
  /** Runs promise reactions until none is left. */
  runJobs(): void;
  trackRejections(report: (promise: object, reason: unknown, isHandled: boolean) => void): void;
  addressOf(array: ArrayBufferView): number;
  /** Returns a view of the process's memory, not a copy. */
  memoryAt(address: number | bigint, length: number): ArrayBuffer;
  decodeUtf8(bytes: Uint8Array): string;
  decodeLatin1(bytes: Uint8Array): string;
  encodeUtf8(text: string): ArrayBuffer;
  encodeLatin1(text: string): ArrayBuffer;
}

export const host = (globalThis as unknown as { engineHost: Host }).engineHost;

/** The functions that the layer itself calls. */
type Name =
  | ('open' | 'close' | 'read' | 'write' | 'pread' | 'pwrite' | 'pipe2' | 'fcntl' | 'ioctl' | 'poll' | 'isatty')
  | ('fsync' | 'fdatasync' | 'ftruncate' | 'access' | 'chmod' | 'fchmod' | 'chown' | 'fchown' | 'umask' | 'getcwd')
  | ('mkdir' | 'rmdir' | 'unlink' | 'rename' | 'link' | 'symlink' | 'readlink' | 'realpath' | 'getdents')
  | ('inotify_init1' | 'inotify_add_watch' | 'inotify_rm_watch')
  | ('socket' | 'socketpair' | 'bind' | 'listen' | 'accept4' | 'connect' | 'shutdown' | 'sendto' | 'recvfrom')
  | ('getsockopt' | 'setsockopt' | 'getsockname' | 'getpeername' | 'inet_pton' | 'inet_ntop')
  | ('getifaddrs' | 'freeifaddrs' | 'uname' | 'getrandom' | 'getrusage' | 'sched_getaffinity')
  | ('getpid' | 'getuid' | 'geteuid' | 'getgid' | 'kill' | 'waitpid' | 'getpriority' | 'setpriority')
  | ('_exit' | 'abort' | 'strlen' | 'strerror' | '__errno_location')
  | `engine_${'stat' | 'statfs' | 'raw_mode' | 'lookup' | 'microseconds' | 'catch' | 'spawn'}`;

export const libc = host.libc as Readonly<Record<Name, CFunction>>;

/** Element 0 is the errno of the last C function that failed. */
export const errno = new Int32Array(host.memoryAt(libc.__errno_location(), 4));

/** Reads the null-terminated string at an address. */
export function stringAt(address: number | bigint): string {
  return host.decodeUtf8(new Uint8Array(host.memoryAt(address, libc.strlen(address))));
}

/** Reads the null-terminated string at the start of a buffer. */
export function stringIn(bytes: Uint8Array): string {
  return host.decodeUtf8(bytes.subarray(0, bytes.indexOf(0)));
}

/** Reads the pointer at an address. */
export function pointerAt(address: number): number {
  const [low = 0, high = 0] = new Uint32Array(host.memoryAt(address, host.pointerBytes));
  return low + high * 2 ** 32;
}
