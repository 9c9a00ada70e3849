// Guesses from the imports and the text of a program or a script. Each says which fault it prevents.

/** These reach only processes of one member, so a program that `plumpos auto` had moved could lose updates. */
export const LOCAL_CALLS: ReadonlySet<string> = new Set(
  'flock semget msgget shmget shm_open sem_open mq_open'.split(' '),
);

/** Stands for all functions among the calls of a program whose imports are unknown. */
export const ANY_CALL = '*';
/** These can pass a descriptor, which would end a captured job if its deputy forwards the socket. */
export const PASSING_CALLS: readonly string[] = ['sendmsg', 'recvmsg', 'sendmmsg', 'recvmmsg', ANY_CALL];
/** These would return no address for a Unix socket that the deputy forwards. */
export const NAMING_CALLS: readonly string[] = ['getsockname', 'getpeername'];
/** It defines the calls that the others import. If it were searched too, every program would seem to use them. */
export const C_LIBRARY = /^(libc[.-]|ld-)/;

/** /proc lists no locks on homefs, so a captured program that looks there would take its own lock for lost. */
export const LOCK_LISTING = /\/proc\/(?:locks|(?:self|%\w+)\/fdinfo)/;

/** The words for which the `plumpos` command searches a command and its script. Each becomes a macro in C. */
export const SCRIPT_MARKS = {
  /** It may lock an inherited descriptor. A lock on the pipe that replaces that would exclude nobody. */
  LOCK_MARK: 'flock',
  /** An inner job would not find the files that its outer job has put there. */
  PRIVATE_FILES_MARK: '/dev/shm',
  /** It reads the descriptor whose number follows, and could not if a two-way FIFO were forwarded only as an output. */
  READ_MARKS: ['<&', '-u ', '-u', '/fd/'],
} as const;
