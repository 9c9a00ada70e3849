// Linux's numbers for errors, signals and open flags, which are the same on i386 and amd64.

const ERRNO_NAMES = `- EPERM ENOENT ESRCH EINTR EIO ENXIO E2BIG ENOEXEC EBADF ECHILD EAGAIN ENOMEM EACCES EFAULT ENOTBLK
EBUSY EEXIST EXDEV ENODEV ENOTDIR EISDIR EINVAL ENFILE EMFILE ENOTTY ETXTBSY EFBIG ENOSPC ESPIPE EROFS EMLINK EPIPE EDOM
ERANGE EDEADLK ENAMETOOLONG ENOLCK ENOSYS ENOTEMPTY ELOOP - ENOMSG EIDRM - - - - - - - - - - - - - - - - ENOSTR ENODATA
ETIME ENOSR ENONET - - ENOLINK - - - EPROTO EMULTIHOP - EBADMSG EOVERFLOW - - - - - - - - EILSEQ - - - ENOTSOCK
EDESTADDRREQ EMSGSIZE EPROTOTYPE ENOPROTOOPT EPROTONOSUPPORT ESOCKTNOSUPPORT ENOTSUP - EAFNOSUPPORT EADDRINUSE
EADDRNOTAVAIL ENETDOWN ENETUNREACH ENETRESET ECONNABORTED ECONNRESET ENOBUFS EISCONN ENOTCONN ESHUTDOWN - ETIMEDOUT
ECONNREFUSED EHOSTDOWN EHOSTUNREACH EALREADY EINPROGRESS ESTALE - - - - EREMOTEIO EDQUOT - - ECANCELED ENOKEY`;

const SIGNAL_NAMES = `- HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP
TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS`;

/** Numbers the words of a list from 0. A dash stands for a number without a name. */
function numbered(list: string, prefix = ''): Readonly<Record<string, number>> {
  const words = list.replaceAll('\n', ' ').split(' ');
  return Object.fromEntries(words.flatMap((word, number) => (word === '-' ? [] : [[prefix + word, number]])));
}

export const ERRNO = numbered(ERRNO_NAMES);
export const SIGNALS = numbered(SIGNAL_NAMES, 'SIG');

export function nameOf(table: Readonly<Record<string, number>>, number: number): string | undefined {
  return Object.keys(table).find((name) => table[name] === number);
}

export const [ENOENT, EINTR, EAGAIN, EEXIST, ENOTDIR, EINPROGRESS] = [2, 4, 11, 17, 20, 115];

export const O_CLOEXEC = 0o2000000;
export const OPEN_FLAGS = {
  O_RDONLY: 0,
  O_WRONLY: 1,
  O_RDWR: 2,
  O_CREAT: 0o100,
  O_EXCL: 0o200,
  O_NOCTTY: 0o400,
  O_TRUNC: 0o1000,
  O_APPEND: 0o2000,
  O_NONBLOCK: 0o4000,
  O_DSYNC: 0o10000,
  O_DIRECTORY: 0o200000,
  O_NOFOLLOW: 0o400000,
} as const;
/** The flags of every socket and pipe that the event loop watches. */
export const CLOEXEC_NONBLOCK = O_CLOEXEC | OPEN_FLAGS.O_NONBLOCK;
