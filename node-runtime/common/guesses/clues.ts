// Predicts from a command's text what it will do with things that members cannot share.
import path from 'node:path';

/** A command, with the lines of its script that the deputy selected (system/native/clues.c). All text is latin1. */
export interface CommandText {
  readonly cwd: string;
  readonly argv: readonly string[];
  readonly env: readonly string[];
  readonly lines: readonly string[];
}

/** What a command appears to do. All paths are absolute. */
export interface Clues {
  /** It calls `flock`, perhaps on a directory. On a member without the filter, that would exclude only local jobs. */
  readonly callsFlock: boolean;
  /** It looks up System V semaphores, message queues or shared memory, and would not find those of home. */
  readonly usesSystemV: boolean;
  /** It reads the device numbers of files, which change with a migration. */
  readonly readsDevices: boolean;
  /** The files whose names are those of SQLite databases. */
  readonly databases: readonly string[];
  /** It switches a database to WAL mode, so jobs on other members would get a locking error. */
  readonly asksForWal: boolean;
  /** The entries of /dev/shm that it names, and whether a whole argument does. A job's own /dev/shm lacks them. */
  readonly sharedMemory: readonly { readonly path: string; readonly isArgument: boolean }[];
}

/** These limits bound the time that a huge command line takes. */
const MAX_ARGS = 256;
const MAX_TEXT_BYTES = 32 * 1024;
/** The maximum number of paths of each kind. */
const MAX_CLUE_PATHS = 16;

/** The deputy sends only the lines of a script that have one of these words. The patterns below need them. */
export const CLUE_MARKS = {
  CALL_MARKS: [
    ...'flock journal_mode JOURNAL_MODE /dev/shm/ semget msgget shmget sem_get msg_get_queue sysv_ipc IPC::'.split(' '),
    'sh_history',
    'st_dev',
    'stat -',
  ],
  DATABASE_MARKS: ['.db', '.sqlite'],
} as const;

const SEPARATORS = /[\s'"`;|&()<>=,:?]+/;
const DATABASE = /.\.(?:db3?|sqlite3?)$/;
const SHARED_MEMORY = /^\/dev\/shm\/[^/]+/;
/** The calls as C, Perl and PHP name them, and the modules of Python and Perl. */
const SYSTEM_V = /\b(?:(?:sem|msg|shm)get|sem_get|msg_get_queue|sysv_ipc|IPC::(?:SysV|Semaphore|Msg|Share\w*))\b/;
/** The field `st_dev`, and the formats of stat(1) that print it. A variable of that name is often a standard deviation. */
const DEVICE_NUMBER = /(?:\.|->)st_dev\b|\bstat -[^\n|;&()`]{0,80}%[HL]?[dD]/;

export function findClues({ cwd, argv, env, lines }: CommandText): Clues {
  const args = argv.slice(0, MAX_ARGS);
  const command = args.join(' ').slice(0, MAX_TEXT_BYTES);
  const text = `${command}\n${lines.join('\n').slice(0, MAX_TEXT_BYTES)}`;
  const words = text.split(SEPARATORS);
  const files = (names: readonly string[]) =>
    names.slice(0, MAX_ARGS).flatMap((name) => resolved(name, cwd, env) ?? []);
  const values = args.map((arg) => (arg.startsWith('-') ? arg.slice(arg.indexOf('=') + 1) : arg));
  const inMemory = (names: readonly string[]) => distinct(names.flatMap((name) => SHARED_MEMORY.exec(name) ?? []));
  const named = inMemory([cwd, ...values]);
  const variables = env.slice(0, MAX_ARGS).map((entry) => entry.slice(entry.indexOf('=') + 1));
  return {
    callsFlock: /\bflock\b/.test(text),
    usesSystemV: SYSTEM_V.test(text),
    readsDevices: DEVICE_NUMBER.test(text),
    databases: distinct(files([...values, ...words].filter((word) => DATABASE.test(word) && !/[\s'"]/.test(word)))),
    asksForWal: /journal_mode\W{1,4}wal/i.test(text),
    sharedMemory: inMemory([...named, ...words, ...variables]).map((entry) => ({
      path: entry,
      isArgument: named.includes(entry),
    })),
  };
}

/** Expands `~/` and exported variables. Returns undefined if the name depends on anything else. */
function resolved(name: string, cwd: string, env: readonly string[]): string | undefined {
  const valueOf = (key: string) => env.find((entry) => entry.startsWith(`${key}=`))?.slice(key.length + 1);
  if (name.length > 1024) return undefined;
  const expanded = name
    .replace(/^~\//, '$HOME/')
    .replace(/\$\{(\w+)\}|\$(\w+)/g, (whole, braced?: string, bare?: string) => valueOf(braced ?? bare ?? '') ?? whole);
  return /[$*{]/.test(expanded) || expanded.length > 2048 ? undefined : path.resolve(cwd, expanded);
}

function distinct(paths: readonly string[]): string[] {
  return [...new Set(paths)].slice(0, MAX_CLUE_PATHS);
}
