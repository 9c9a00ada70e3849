// The obstacles that only keep an ordinary process from being captured.
import { type KindRow, TRY_AGAIN, TRY_RUN, USE_RUN } from './kind.ts';

export const CAPTURE_KINDS = {
  '32-bit-home': { text: 'processes cannot be captured on a 32-bit member' },
  'home-full': { text: 'this home runs its maximum of jobs (plumpos ctl set jobs)', passes: 'surely' },
  'home-memory': { text: 'copying it needs {wanted} MB of memory at home, and {free} MB are free', remedy: USE_RUN },
  'locked-relative': { text: 'process {pid} is locked (--nomig, plumpos lock)', remedy: "use 'plumpos unlock PID'" },
  'unread-script': { text: 'its script could not be read' },

  'set-user-id': { text: 'it runs set-user-ID' },
  'set-group-id': { text: 'it runs set-group-ID' },
  capabilities: { text: 'it has capabilities' },
  undumpable: { text: 'it is not dumpable' },
  namespaces: { text: 'it has namespaces of its own ({types})', remedy: TRY_RUN.unconfined },
  chroot: { text: 'it runs in a chroot', remedy: TRY_RUN.unconfined },
  seccomp: { text: 'it is confined by seccomp', remedy: TRY_RUN.unconfined },
  'no-new-privs': {
    text: 'it may have a sandbox such as Landlock (no_new_privs is set)',
    remedy: USE_RUN,
  },

  // The inspection ends at these two, so it cannot promise that a job would have no other obstacle.
  descendants: { text: 'it has more than {number} descendants', remedy: TRY_RUN.plainly },
  zombie: { text: 'it has exited, but has not been waited for', passes: 'often', remedy: TRY_RUN.plainly },
  'process-group': { text: 'it is in another process group', remedy: USE_RUN },
  groups: { text: 'it has other groups than its parent' },
  'real-time': { text: 'it uses real-time scheduling', remedy: "use 'chrt --other --pid 0 PID'" },
  'oom-protected': { text: 'it is protected from the OOM killer', remedy: "use 'choom -n 0 -p PID'" },
  'exit-signal': { text: 'its parent expects another signal than SIGCHLD' },
  'shared-table': { text: 'process {pid} shares its {table} with process {other}', remedy: USE_RUN },
  'timer-clock': { text: "it has a POSIX timer on an alarm clock, or on a thread's or another's CPU time" },
  'timer-count': { text: 'it has created more than {number} POSIX timers' },
  'hung-up': { text: 'its terminal has hung up' },
  'raw-terminal': { text: 'it has switched its terminal to raw mode', remedy: USE_RUN },
  'other-terminal': { text: 'device {path}', remedy: USE_RUN },

  'no-vdso': { text: 'it has no vDSO' },
  '32-bit-program': { text: 'it is a 32-bit program' },
  'shadow-stack': { text: 'it uses a shadow stack' },
  'protection-keys': { text: 'it uses memory protection keys' },
  'device-memory': { text: 'device memory' },
  'sealed-memory': { text: 'sealed memory' },
  'mapped-object': { text: 'it maps {name}' },
  'shared-memory': { text: 'shared memory ({name})', remedy: TRY_RUN.together },
  'outside-memory': { text: 'shared memory ({name}) with process {pid}', remedy: TRY_RUN.together },
  'named-memory': {
    text: 'shared memory ({name}) that other processes can open by its name',
    remedy: TRY_RUN.ifPrivate,
  },
  'system-v-wait': { text: 'it waits for a System V semaphore or queue' },
  'system-v': { text: 'it may use the System V {type} {id}' },

  'optional-mount': {
    text: "it uses {path}: only a job that 'plumpos run' has started can migrate with files on FUSE or a network",
    remedy: USE_RUN,
  },
  'other-process': { text: '{path} belongs to another process' },
  'deleted-name': { text: '{path} was deleted or replaced' },
  'deleted-unreadable': { text: '{path} was deleted, and its user cannot read it' },
  'deleted-shared': { text: '{path} was deleted, and process {pid} uses it too', remedy: TRY_RUN.together },
  'deleted-sparse': { text: '{path} was deleted and has holes, which a job could not find' },
  'unnamed-file': {
    text: '{path} is a file from O_TMPFILE, which may be about to get its name',
    passes: 'often',
    remedy: TRY_AGAIN,
  },

  lease: { text: 'it holds a lease on {path}' },
  'local-lock': { text: 'its lock on {path} would not hold on another member', remedy: 'lock a file instead' },
  'foreign-lock': { text: "it has locked {path}, which is not its user's" },
  'inherited-lock': { text: 'it holds a lock on {path} through a descriptor that it has inherited' },
  'listed-lock': { text: 'it holds a lock, and {program} may look for it in /proc, which lists no locks of a job' },
  'lock-rival': { text: 'process {pid}, which cannot be paused, has the locked file {path} open', remedy: USE_RUN },
  'busy-lock': { text: 'other processes keep opening its locked files', passes: 'often', remedy: TRY_AGAIN },

  'shared-descriptor': { text: 'descriptor {fd} ({name}) is shared with process {pid}', remedy: USE_RUN },
  // It stops only `plumpos auto`.
  'shared-output': { text: 'it could no longer seek in {path}, which process {pid} may write too' },
  'signal-driven': { text: 'descriptor {fd} uses signal-driven I/O', remedy: USE_RUN },
  fifo: { text: 'descriptor {fd} is the FIFO {path}' },
  'many-descriptors': { text: 'it has more than {number} connections and pipes to other processes' },
  'old-eventfd': { text: 'eventfd, whose mode Linux shows only from 6.5 on', remedy: USE_RUN },
  'alarm-timer': { text: 'descriptor {fd} is a timer on an alarm clock' },
  'stale-epoll': { text: 'descriptor {fd} (epoll) watches a closed descriptor', remedy: USE_RUN },
  pidfd: { text: 'it watches another process through a pidfd', passes: 'often', remedy: USE_RUN },
  inotify: { text: 'it watches files with inotify', remedy: USE_RUN },
  'io-uring': { text: 'it uses io_uring', remedy: USE_RUN },
  'other-descriptor': { text: 'descriptor {fd} ({name})' },

  'socket-unconnected': {
    text: 'descriptor {fd} is a socket that listens, is bound without a connection, or carries datagrams',
    remedy: USE_RUN,
  },
  'socket-loop': {
    text: 'descriptor {fd} is a socket whose TCP connection ends in its own process tree',
    remedy: USE_RUN,
  },
  'socket-of-child': { text: 'descriptor {fd} is a connection that only a child has', remedy: USE_RUN },
  'socket-shared': { text: 'descriptor {fd} is a socket that is shared with process {pid}', remedy: USE_RUN },
  'socket-unknown': { text: 'descriptor {fd} is a socket that cannot be examined' },
  'socket-descriptors': { text: 'descriptor {fd} is a socket in which descriptors are waiting', passes: 'often' },
  'socket-credentials': { text: 'descriptor {fd} is a socket that receives credentials' },
  'socket-not-tcp': { text: 'descriptor {fd} is a socket of another protocol than TCP' },
  'socket-layer': { text: 'descriptor {fd} is a socket on which the kernel runs TLS or MPTCP' },
  'socket-ipv6': { text: 'descriptor {fd} is a socket with an IPv6 address, which jobs lack', remedy: 'use IPv4' },
  'socket-passing': { text: 'descriptor {fd} is a socket over which its program might pass descriptors' },
  'socket-named': { text: 'descriptor {fd} is a socket whose Unix address its program might ask for' },
} as const satisfies Record<string, KindRow>;

/** Only a frozen process shows these. The capture program prints their names. */
export const FROZEN_KINDS = {
  '32-bit-thread': { text: 'a thread runs 32-bit code' },
  'thread-tables': { text: 'a thread has descriptors or a directory of its own' },
  'changed-vdso': { text: 'its vDSO has been changed' },
  'no-executable-memory': { text: 'it has forbidden itself executable memory (PR_SET_MDWE)' },
  'segment-table': { text: 'it has a segment table of its own (modify_ldt)' },
  'no-time-stamps': { text: 'it has forbidden itself the time stamp counter (PR_SET_TSC)' },
  'parent-death-signal': { text: 'a child gets a signal when the thread that has started it exits' },
  'exiting-child': { text: 'a child exited each time that it was frozen', passes: 'often', remedy: TRY_AGAIN },
  'socket-error': {
    text: 'a socket has an error or urgent data that it has not read yet',
    passes: 'often',
    remedy: TRY_AGAIN,
  },
} as const satisfies Record<string, KindRow>;
