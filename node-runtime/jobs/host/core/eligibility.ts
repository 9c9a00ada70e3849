// Decides from the open resources of a guest's tasks whether CRIU can migrate it.
import { distinct, inProcess, obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';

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
  /** The obstacles that other checks have found. */
  readonly refused: readonly Obstacle[];
}

/** The contents of a job's private /dev. */
const PRIVATE_DEVICES = /^\/dev\/(null|zero|full|random|urandom|tty|ptmx|pts\/\w+|(shm|scratch)(\/.*)?|\.plumpos\/.*)$/;
/** The kinds of anonymous inode that CRIU supports. */
const SUPPORTED_INODE_KINDS = new Set(['eventfd', 'eventpoll', 'inotify', 'pidfd', 'signalfd', 'timerfd']);
const SUPPORTED_SOCKETS = new Set(
  'TCP TCPv6 UDP UDPv6 UDP-Lite UDPLITEv6 RAW RAWv6 UNIX UNIX-STREAM NETLINK PACKET'.split(' '),
);

/**
 * Returns the reasons why a guest cannot migrate, each naming the resource and the task, or an empty list if it can.
 * @param host the host's user namespace
 */
export function obstaclesOfTasks(tasks: readonly TaskTraits[], host: string): Obstacle[] {
  return distinct(tasks.flatMap((task) => taskObstacles(task, host).map((one) => inProcess(one, task.name, task.pid))));
}

function taskObstacles(task: TaskTraits, host: string): Obstacle[] {
  // The paths of a container mean nothing outside it, so its other obstacles would be false.
  if (!['', host].includes(task.userNamespace)) return [obstacle('user-namespace')];
  return [
    ...(task.tracer === undefined ? [] : [obstacle('traced', { program: task.tracer })]),
    ...(task.cwd.endsWith(' (deleted)')
      ? [obstacle('deleted-directory', { path: withoutDeletedSuffix(task.cwd) })]
      : []),
    ...task.held.flatMap(resourceObstacle),
    ...walObstacles(task.held.map(({ target }) => target)),
    ...task.refused,
  ];
}

/** Names the SQLite databases in WAL mode among a task's open files, other than those in the job's own memory. */
export function walObstacles(files: readonly string[]): Obstacle[] {
  const indexed = files.flatMap((file) =>
    file.endsWith('-shm') && !file.startsWith('/dev/') ? file.slice(0, -4) : [],
  );
  const databases = [...new Set(indexed)].filter((database) => files.includes(`${database}-wal`));
  return databases.map((file) => obstacle('wal-database', { path: file }));
}

function resourceObstacle({ target, modes, protocol, elsewhere, peer }: ResourceTraits): Obstacle[] {
  // CRIU would restore it as read-only.
  if (target.startsWith('pipe:') && modes === 'rw') return [obstacle('two-way-pipe')];
  if (peer !== undefined) return [obstacle('outside-socket', { path: peer || 'a program' })];
  if (protocol !== undefined) return SUPPORTED_SOCKETS.has(protocol) ? [] : [obstacle('socket-protocol', { protocol })];
  if (target.startsWith('anon_inode:')) return kindObstacle(target.slice('anon_inode:'.length).replace(/^\[|\]$/g, ''));
  const path = withoutDeletedSuffix(target);
  if (path === '/secretmem') return [obstacle('secret-memory')];
  if (path === '/anon_hugepage') return [obstacle('huge-pages')];
  if (elsewhere === 'mqueue' || path.startsWith('/dev/mqueue/'))
    return [obstacle('message-queue', { name: path.replace('/dev/mqueue', '') })];
  if (path.startsWith('/dev/') && !PRIVATE_DEVICES.test(path)) return [obstacle('device', { path })];
  return elsewhere === 'outside' ? [obstacle('outside-file', { path })] : [];
}

function kindObstacle(kind: string): Obstacle[] {
  return SUPPORTED_INODE_KINDS.has(kind) ? [] : [obstacle('kernel-object', { name: kind })];
}

function withoutDeletedSuffix(path: string): string {
  return path.replace(/ \(deleted\)$/, '');
}
