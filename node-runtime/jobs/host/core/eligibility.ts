// Decides from the open resources of a guest's tasks whether CRIU can migrate it, and words the reasons if not.

/** A resource that a task has open or mapped. */
export interface ResourceTraits {
  /** The kernel's name for it: a path inside the job, `socket:[12]`, `anon_inode:[eventfd]` … */
  readonly target: string;
  /** The access with which it was opened: `r`, `w` or `rw`. */
  readonly modes?: string;
  /** The kernel's name for a socket's protocol: `TCP`, `UNIX`, `MPTCP` … */
  readonly protocol?: string;
  /** Set if it is on none of the job's mounts: a POSIX message queue, or a file that was opened outside the job. */
  readonly elsewhere?: 'mqueue' | 'outside';
  /** Set for a unix socket whose peer is outside the job: the peer's path, or empty if it has none. */
  readonly peer?: string;
  /** Set if it has a flock that holds only on this machine. */
  readonly hasLocalLock?: boolean;
}

/** The properties of a task that decide whether its guest can migrate. */
export interface TaskTraits {
  readonly pid: number;
  readonly name: string;
  /** The name of the program that traces it, if any. */
  readonly tracer?: string;
  /** `user:[…]`, or empty if the task has just exited. */
  readonly userNamespace: string;
  readonly cwd: string;
  readonly held: readonly ResourceTraits[];
  /** One sentence for each file that CRIU could not reopen, and for each other obstacle. */
  readonly refused: readonly string[];
}

/** The contents of a job's private /dev. */
const PRIVATE_DEVICES = /^\/dev\/(null|zero|full|random|urandom|tty|ptmx|pts\/\w+|(shm|scratch)(\/.*)?|\.plumpos\/.*)$/;
/** The kinds of anonymous inode that CRIU supports. */
const SUPPORTED_INODE_KINDS = new Set(['eventfd', 'eventpoll', 'inotify', 'signalfd', 'timerfd']);
const SUPPORTED_SOCKETS = new Set(
  'TCP TCPv6 UDP UDPv6 UDP-Lite UDPLITEv6 RAW RAWv6 UNIX UNIX-STREAM NETLINK PACKET'.split(' '),
);

/**
 * Returns the reasons why a guest cannot migrate, each naming the resource and the task, or an empty list if it can.
 * @param host the host's user namespace
 */
export function reasonsToStay(tasks: readonly TaskTraits[], host: string): string[] {
  const reasons = tasks.flatMap((task) =>
    taskReasons(task, host).map((reason) => `${reason} (${task.name}, pid ${task.pid})`),
  );
  return [...new Set(reasons)];
}

function taskReasons(task: TaskTraits, host: string): string[] {
  return [
    ...(task.tracer === undefined ? [] : [`ptrace: ${task.tracer} traces it`]),
    ...(['', host].includes(task.userNamespace) ? [] : ['nested user namespace']),
    ...(task.cwd.endsWith(' (deleted)') ? [`its directory ${withoutDeletedSuffix(task.cwd)} was deleted`] : []),
    ...new Set(task.held.flatMap(resourceReason)),
    ...task.held.flatMap(({ target, hasLocalLock }) =>
      hasLocalLock === true ? [`its flock on ${target} would not hold on another member`] : [],
    ),
    ...walReasons(task.held.map(({ target }) => target)),
    ...task.refused,
  ];
}

/** Names the SQLite databases in WAL mode among a task's open files, other than those in the job's own memory. */
export function walReasons(files: readonly string[]): string[] {
  const indexed = files.flatMap((file) =>
    file.endsWith('-shm') && !file.startsWith('/dev/') ? file.slice(0, -4) : [],
  );
  const databases = [...new Set(indexed)].filter((database) => files.includes(`${database}-wal`));
  return databases.map((file) => `the SQLite database ${file} is open in WAL mode`);
}

function resourceReason({ target, modes, protocol, elsewhere, peer }: ResourceTraits): string[] {
  // CRIU would restore it as read-only.
  if (target.startsWith('pipe:') && modes === 'rw') return ['an unnamed pipe that is open in both directions'];
  if (peer !== undefined) return [`unix socket connected to ${peer || 'a program'} outside the job`];
  if (protocol !== undefined) return SUPPORTED_SOCKETS.has(protocol) ? [] : [`${protocol} socket`];
  if (target.startsWith('anon_inode:')) return kindReason(target.slice('anon_inode:'.length).replace(/^\[|\]$/g, ''));
  const path = withoutDeletedSuffix(target);
  if (path === '/secretmem') return ['secret memory (memfd_secret)'];
  if (path === '/anon_hugepage') return ['huge pages'];
  if (elsewhere === 'mqueue' || path.startsWith('/dev/mqueue/'))
    return [`POSIX mqueue ${path.replace('/dev/mqueue', '')}`];
  if (path.startsWith('/dev/') && !PRIVATE_DEVICES.test(path)) return [`device ${path}`];
  return elsewhere === 'outside' ? [`${path} was opened outside the job`] : [];
}

function kindReason(kind: string): string[] {
  return SUPPORTED_INODE_KINDS.has(kind) ? [] : [kind];
}

function withoutDeletedSuffix(path: string): string {
  return path.replace(/ \(deleted\)$/, '');
}
