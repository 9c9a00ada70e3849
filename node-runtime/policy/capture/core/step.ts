// The commands that the capture program executes (policy/capture/native/capture/main.c).

/** A string is passed as its bytes (latin1). */
export type Argument = number | bigint | string;

/** One command, and what it does in the words of an error message. */
export interface Step {
  readonly what: string;
  readonly line: string;
}

export function step(what: string, command: string, ...args: readonly Argument[]): Step {
  return { what, line: [command, ...args.map(encode)].join(' ') };
}

function encode(argument: Argument): string {
  if (typeof argument === 'string') return `=${Buffer.from(argument, 'latin1').toString('hex')}`;
  return BigInt.asUintN(64, BigInt(argument)).toString(16);
}

/** The numbers of system calls on x86-64. */
const SYSTEM_CALLS = {
  write: 1,
  open: 2,
  close: 3,
  lseek: 8,
  mmap: 9,
  madvise: 28,
  dup2: 33,
  socket: 41,
  socketpair: 53,
  fcntl: 72,
  flock: 73,
  chdir: 80,
  mkdir: 83,
  rmdir: 84,
  unlink: 87,
  fchmod: 91,
  umask: 95,
  mknod: 133,
  mlock: 149,
  setrlimit: 160,
  epoll_ctl: 233,
  utimensat: 280,
  timerfd_create: 283,
  signalfd4: 289,
  eventfd2: 290,
  epoll_create1: 291,
  dup3: 292,
  pipe2: 293,
  memfd_create: 319,
  close_range: 436,
} as const;

/** Returns a function that creates the steps in which the copy of `pid` makes a system call. */
export function callsOf(pid: number, what: string) {
  return (name: keyof typeof SYSTEM_CALLS, ...args: readonly Argument[]): Step =>
    step(`${what} (${name})`, 'call', pid, SYSTEM_CALLS[name], ...args);
}

/** A system call of the deputy, whose failure is ignored. It must be deferred with {@link later}. */
export function deputyCall(pid: number, name: keyof typeof SYSTEM_CALLS, ...args: readonly Argument[]): Step {
  return step(`preparing the deputy (${name})`, 'deputy', pid, SYSTEM_CALLS[name], ...args);
}

/** Defers a step until the hand-over, when the originals are gone and no copy runs yet. */
export function later({ what, line }: Step): Step {
  return { what, line: `later ${line}` };
}

/** Encodes unsigned integers of `bytes` bytes each, as the kernel reads them. */
export function littleEndian(bytes: 4 | 8, ...values: readonly (number | bigint)[]): string {
  const encodeOne = (value: number | bigint) =>
    Buffer.from(BigUint64Array.of(BigInt(value)).buffer).toString('latin1', 0, bytes);
  return values.map(encodeOne).join('');
}
