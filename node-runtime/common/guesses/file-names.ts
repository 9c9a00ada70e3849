// Guesses from the name of a file. Each says which fault it prevents.
import path from 'node:path';

/** joblib's semaphores and its directory for large arrays have the PID of the process that has created them. */
const NAME_WITH_PID = /^(?:sem\.loky-|joblib_memmapping_folder_)(\d+)[-_]/;
/** Python's multiprocessing tells these random names only to its own workers. */
const RANDOM_NAME = /^sem\.mp-/;

/**
 * Patterns for semaphores and abstract sockets that are no locks: those of Python and joblib, X servers, and the names
 * that the kernel chooses. Two jobs with one of these would otherwise fail.
 */
export const HARMLESS_PRIVATE_NAMES = [
  'sem.mp-*',
  'sem.loky-*',
  '@listener-*',
  '@/tmp/.X11-unix/*',
  '@/tmp/.ICE-unix/*',
  `@${'[0-9a-f]'.repeat(5)}`,
];

/** glibc maps the caches of sssd and nscd, and expects them to change. As edited inputs they would fail every resume. */
export const NAME_CACHE = /^\/var\/(lib\/sss\/mc|cache\/nscd)\//;

/** All of a user's programs write to these, so an undo would refuse every resume for a file that any of them remakes. */
export const CACHE_DIRECTORIES = ['/.cache/', '/__pycache__', '/hsperfdata_'];

/** Go's tools count their own use in mapped files here, without a lock. A lost count must not fail a build. */
export const USAGE_COUNTERS = '/go/telemetry/local/';

/** Patterns for files in which a repeated line does no harm. Otherwise a sweep would repeat no lost job that keeps a log. */
export const LOG_NAMES = ['log', '*.log', 'log.*'];

/** The ports in such a file count as named by a command that names the file. Otherwise its job would fail for them. */
export const SCRIPT_SUFFIXES = 'sh bash R r pl py rb jl js lua tcl m'.split(' ');

/** These are read piece by piece while they run. */
const SCRIPT_NAME = /\.(?:sh|bash|zsh|ksh|csh|[Rr]|pl|py|rb|lua|tcl|m|gp|awk|sql|jar)$/;
/** These shells keep their script on a descriptor above those of the user's redirections. */
const HIGH_FD_SHELL = /^(?:ba|da|z|k|mk|a|c|tc)?sh$/;
const FIRST_SHELL_FD = 10;
/** The kernel names a task after its script, up to this length. */
const MAX_TASK_NAME = 15;

const UNFINISHED_NAME = /\.(?:part|partial|temp|new|incomplete|inprogress|writing)(?![a-z])|(?:^|[._-])tmp|~$/i;

/**
 * Whether this entry of /dev/shm belongs to one of these processes, even if none has it open now. If a capture left it
 * behind, a worker would fail to open it later.
 */
export function belongsTo(entry: string, pids: readonly number[]): boolean {
  return pids.includes(Number(NAME_WITH_PID.exec(entry)?.[1]));
}

/**
 * Whether an entry of /dev/shm is meant only for the processes that use it. Otherwise its name would keep every pool of
 * Python's workers from being captured.
 */
export function isPrivateName(entry: string, pids: readonly number[]): boolean {
  return belongsTo(entry, pids) || RANDOM_NAME.test(entry);
}

/**
 * homefs shows no holes in a file that is open both ways, so a program that looks for them would get wrong offsets.
 * SQLite never does, although it leaves holes in its temporary files, and a large sort must not keep it at home.
 */
export function mayLookForHoles(file: string): boolean {
  return !path.basename(file).startsWith('etilqs_');
}

/** Whether a task runs this open file. A resume must refuse a script that was edited, or it would run a mix of both. */
export function isScript(taskName: string, fd: number, file: string): boolean {
  const isNamedAfterIt = path.basename(file).slice(0, MAX_TASK_NAME) === taskName;
  return isNamedAfterIt || SCRIPT_NAME.test(file) || (HIGH_FD_SHELL.test(taskName) && fd >= FIRST_SHELL_FD);
}

/**
 * Whether a program will rename this output once it is whole. A resumed job does not repeat a rename by somebody else,
 * so a copy of any other file would double a rotated log, or leave a result that the user has moved incomplete.
 */
export function isUnfinishedName(file: string): boolean {
  return UNFINISHED_NAME.test(path.basename(file)) && !file.endsWith('.log');
}

/** Whether a file was moved or rotated rather than finished, as from `a.part` to `a.part.1`. The fault is the same. */
export function isSetAside(before: string, after: string): boolean {
  return path.basename(after).startsWith(path.basename(before));
}

/**
 * While liblockfile takes a lock, it has a file with this prefix and its PID. On a host it would otherwise remove the
 * lock of another job now and then, and both would run at once.
 */
export const DOT_LOCK_PREFIX = '.lk';
