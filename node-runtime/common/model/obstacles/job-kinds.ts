// The obstacles that keep a job from every member. Many of them also keep an ordinary process from being captured.
import { GHOST_LIMIT_MB } from '../job/ghost-limit.ts';
import { type KindRow, TRY_AGAIN } from './kind.ts';

const AFTER_CLOSE = 'try again when the program has closed it';
const START_THERE = "start it where it should run, with 'plumpos run --on NODE'";

const SPLIT_OFF = 'move its own computation into one of the jobs that it starts, which can run anywhere';
const IF_HARMLESS = "'plumpos run --home' lets it migrate";
const WITHOUT_WAL = "switch the database to 'PRAGMA journal_mode=DELETE'";
export const WAL_REASON = 'a SQLite database in WAL mode works on only one member at a time';
export const NOT_LISTED = "jobs get this file system only after 'plumpos mounts --add'";

/** The reasons for which a job stays at home. */
const PIN_KINDS = {
  locked: {
    text: 'locked (--nomig, plumpos lock)',
    remedy: "use 'plumpos unlock PID', unless it was started to stay at home",
  },
  root: { text: "root's programs stay at home", remedy: 'start it as an ordinary user' },
  'host-network': {
    text: '--net host: it uses the network of home itself',
    remedy: 'leave out --net host, and use --publish for its ports',
  },
  'outer-job': { text: 'it has started jobs of its own, whose deputies run inside it', remedy: SPLIT_OFF },
  'uses-store': { text: "it has used its user's store of Slurm jobs, which only home has", remedy: SPLIT_OFF },
  'submits-jobs': { text: 'it has submitted Slurm jobs', remedy: SPLIT_OFF },
  'home-descriptor': {
    text: 'it uses descriptor {fd}: it cannot be forwarded to other members (close it with {fd}>&- if the program does not need it)',
    remedy: 'give the program an ordinary file on that descriptor, or close it',
  },
  'unreadable-program': {
    text: 'it uses {path}: its user may execute it, but not read it',
    remedy: "let the user read the program, as with 'chmod a+r'",
  },
  'memory-file': {
    text: 'it uses {path}: it is in the memory of this machine',
    remedy: 'use an ordinary directory instead of /dev/shm',
  },
  'home-fifo': {
    text: 'it uses {path}: a FIFO or socket connects only processes of one member',
    remedy: "use a pipe, as in 'producer | plumpos run consumer'",
  },
  'calls-system-v': {
    text: 'it uses System V IPC: its semaphores, queues and memory exist only on this machine',
    remedy: `if only its own processes use them, ${IF_HARMLESS}`,
  },
  'reads-devices': {
    text: 'it uses the device numbers of files: they change with each migration',
    remedy: `if it does not compare them with earlier ones, ${IF_HARMLESS}`,
  },
  'asks-for-wal': { text: `it uses SQLite: ${WAL_REASON}`, remedy: WITHOUT_WAL },
  'home-database': { text: `it uses {path}: ${WAL_REASON}`, remedy: WITHOUT_WAL },
  'small-home': {
    text: 'it uses /: a 32-bit member does not serve its files',
    remedy: 'start it on a 64-bit member',
  },
  'no-fuse': {
    text: 'it has started at home, which lacks FUSE',
    remedy: "run 'sudo modprobe fuse' there, or start it with 'plumpos run --on NODE'",
  },
  'before-upgrade': { text: 'it has started at home before an upgrade', remedy: 'start it again' },
  'many-mounts': {
    text: 'it uses /: {count} file systems are mounted; the maximum for a job is {max}',
    remedy: 'unmount some of them',
  },
  'unlisted-mount': {
    text: `it uses {path}: ${NOT_LISTED}`,
    remedy: "add its directory with 'plumpos mounts --add DIR', and start it again",
  },
  'needs-home': {
    text: 'it uses {path}: {cause}',
    remedy: 'copy those files to an ordinary directory, such as your home',
  },
} as const satisfies Record<string, KindRow>;

export const JOB_KINDS = {
  ...PIN_KINDS,
  traced: { text: 'ptrace: {program} traces it', remedy: 'detach the debugger' },
  'user-namespace': { text: 'nested user namespace', remedy: START_THERE },
  'security-module': { text: 'it is confined by a security module ({label})', remedy: START_THERE },
  'huge-pages': { text: 'huge pages', remedy: "turn off the program's use of MAP_HUGETLB" },
  'secret-memory': { text: 'secret memory (memfd_secret)', remedy: START_THERE },
  'message-queue': { text: 'POSIX mqueue {name}', remedy: START_THERE },
  'foreign-pidfd': { text: 'it has a pidfd of a single thread, or of a process outside the job', remedy: AFTER_CLOSE },
  'old-criu-pidfd': {
    text: 'it watches another process through a pidfd, which needs CRIU 4.1 or later',
    passes: 'often',
    remedy: 'try again when it runs no other program',
  },
  'kernel-object': { text: '{name}', remedy: 'turn off the feature of the program that uses this part of the kernel' },
  device: { text: 'device {path}', remedy: AFTER_CLOSE },

  'directory-walk': { text: 'it is in the middle of reading the directory {path}', passes: 'often', remedy: TRY_AGAIN },
  'one-file-system': {
    text: '{program} -x would skip directories after a migration',
    passes: 'often',
    remedy: 'try again after the copy',
  },
  'mapped-lock': { text: 'a mapping may hold a lock on {path} that cannot be passed on', remedy: START_THERE },
  'wal-database': {
    text: 'the SQLite database {path} is open in WAL mode',
    remedy: WITHOUT_WAL,
  },
  'deleted-directory': { text: 'its directory {path} was deleted', remedy: 'start it in a directory that stays' },
  'deleted-large': { text: `{path} was deleted and holds more than ${GHOST_LIMIT_MB} MB`, remedy: AFTER_CLOSE },
  'deleted-link': { text: '{path} was deleted, but the file has another name', remedy: AFTER_CLOSE },
  'missing-file': { text: '{path} no longer exists', remedy: AFTER_CLOSE },
  'denied-file': {
    text: '{path} could not be opened again by its user',
    remedy: 'give the user access to it and to the directories above it',
  },
  'closed-file': {
    text: 'it has {path} open, which other PCs may not use',
    remedy: "use 'plumpos confine --allow PATH' if they may",
  },
  'failing-file': { text: '{path} could not be opened again by its user ({error})', remedy: AFTER_CLOSE },
  'outside-file': { text: '{path} was opened outside the job', remedy: AFTER_CLOSE },
  'unmounted-disk': { text: 'it uses {path}, which home has unmounted', remedy: AFTER_CLOSE },
  'mfs-deleted': { text: '{path} was deleted or replaced, so no other member can open it', remedy: AFTER_CLOSE },
  'mfs-watch': { text: 'an inotify watch in /mfs', remedy: AFTER_CLOSE },
  'mfs-lock': { text: 'it has locked a file in /mfs, and still has it open', remedy: AFTER_CLOSE },

  'two-way-pipe': { text: 'an unnamed pipe that is open in both directions', remedy: 'use a FIFO instead' },
  'outside-socket': { text: 'unix socket connected to {path} outside the job', remedy: AFTER_CLOSE },
  'socket-protocol': { text: '{protocol} socket', remedy: 'use TCP or UDP; for Go, set GODEBUG=multipathtcp=0' },
  'unread-reset': {
    text: 'a connection has been reset, and the program has not read that yet',
    passes: 'often',
    remedy: TRY_AGAIN,
  },
  'batch-call': { text: 'it is in the middle of {call}', passes: 'often', remedy: TRY_AGAIN },
  'blocked-task': {
    text: 'process {pid} cannot be inspected, because it waits in the kernel, probably for a file server',
    passes: 'often',
    remedy: TRY_AGAIN,
  },
  // The job itself may be what fills its host, so waiting need not help.
  'source-memory': {
    text: 'not enough memory on its own host for its images: {wanted} MB are wanted, {free} MB are free',
    remedy: 'move other jobs off its host first',
  },
} as const satisfies Record<string, KindRow>;
