// Opens the history's SQLite file, checks its version, and replaces it if it is damaged (docs/internals/formats.md).
import { closeSync, existsSync, openSync, renameSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { messageOf, PlumpError } from '../../common/base/errors.ts';

/** The version of the schema, stored as SQLite's user_version. */
const VERSION = 2;
/** The row limits keep the file far smaller. This limit only protects the disk from a cluster of thousands. */
const MAX_BYTES = 256 * 2 ** 20;
const PAGE_BYTES = 4096;
/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const DAMAGE_CODES: ReadonlySet<number> = new Set([11, 26]);
const FIRST_TABLES = ['marks', 'moves', 'jobs', 'samples'];
const TABLES = [...FIRST_TABLES, 'ended'];

const SCHEMA = `
CREATE TABLE samples (row INTEGER PRIMARY KEY, seconds INTEGER NOT NULL, time INTEGER NOT NULL,
  lastSource INTEGER NOT NULL, users TEXT NOT NULL, members TEXT NOT NULL) STRICT;
CREATE INDEX samplesByRow ON samples (seconds, row, time);
CREATE TABLE jobs (row INTEGER PRIMARY KEY, since INTEGER NOT NULL, until INTEGER NOT NULL, job TEXT NOT NULL,
  pid INTEGER NOT NULL, uid INTEGER NOT NULL, host TEXT NOT NULL, moves INTEGER NOT NULL, cpuMs INTEGER NOT NULL,
  memoryBytes INTEGER NOT NULL, command TEXT NOT NULL, UNIQUE (job, since)) STRICT;
CREATE TABLE moves (row INTEGER PRIMARY KEY, time INTEGER NOT NULL, job TEXT NOT NULL, pid INTEGER NOT NULL,
  uid INTEGER NOT NULL, source TEXT NOT NULL, target TEXT NOT NULL, why TEXT NOT NULL, bytes INTEGER NOT NULL,
  frozenMs INTEGER NOT NULL, totalMs INTEGER NOT NULL) STRICT;
CREATE TABLE marks (row INTEGER PRIMARY KEY, time INTEGER NOT NULL, uid INTEGER NOT NULL, text TEXT NOT NULL) STRICT;
PRAGMA user_version = 1;`;

/** Leads from version 1 to 2. Only some files of version 1 have the table `ended`. */
const UPGRADE = `
CREATE TABLE IF NOT EXISTS ended (row INTEGER PRIMARY KEY, time INTEGER NOT NULL, started INTEGER NOT NULL,
  job TEXT NOT NULL, pid INTEGER NOT NULL, uid INTEGER NOT NULL, hosts TEXT NOT NULL, queuedMs INTEGER NOT NULL,
  elapsedMs INTEGER NOT NULL, cpuMs INTEGER NOT NULL, peakBytes INTEGER NOT NULL, status INTEGER, cause TEXT NOT NULL,
  text TEXT NOT NULL, command TEXT NOT NULL, UNIQUE (started, pid, job)) STRICT;
ALTER TABLE jobs ADD COLUMN label TEXT NOT NULL DEFAULT '';
ALTER TABLE ended ADD COLUMN label TEXT NOT NULL DEFAULT '';
PRAGMA user_version = 2;`;

/** Returns the prepared statement for an SQL text. */
export type Sql = (text: string) => StatementSync;

/** The file name that keeps a history in RAM only. */
export const IN_MEMORY = ':memory:';

/** The database. It is opened on first use, so a member that records nothing never loads SQLite. */
export class HistoryFile implements Disposable {
  readonly #path: string;
  readonly #onDamage: (text: string) => void;
  readonly #statements = new Map<string, StatementSync>();
  #database: DatabaseSync | undefined;

  constructor(path: string, onDamage: (text: string) => void) {
    this.#path = path;
    this.#onDamage = onDamage;
  }

  /**
   * Runs `work` in one transaction. If the file turns out to be damaged, it is replaced and `work` runs again.
   * @throws PlumpError PLUMP_DISK if the file cannot be used, or PLUMP_CONFIG if a newer release wrote it
   */
  transaction<T>(work: (sql: Sql) => T): T {
    try {
      try {
        return this.#run(work);
      } catch (error) {
        if (!isDamage(error)) throw error;
        this.#replace(messageOf(error));
        return this.#run(work);
      }
    } catch (cause) {
      if (cause instanceof PlumpError) throw cause;
      throw new PlumpError('PLUMP_DISK', `cannot use the history ${this.#path}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Makes all transactions durable. Commits do not wait for the disk themselves, because that would stall the agent. */
  async sync(): Promise<void> {
    if (this.#path === IN_MEMORY) return;
    // SQLite holds no lock on the write-ahead log, so closing another descriptor of it releases none.
    await using log = await open(`${this.#path}-wal`, 'r');
    await log.sync();
  }

  [Symbol.dispose](): void {
    this.#statements.clear();
    this.#database?.close();
    this.#database = undefined;
  }

  #run<T>(work: (sql: Sql) => T): T {
    const database = (this.#database ??= openDatabase(this.#path));
    const sql: Sql = (text) => {
      const statement = this.#statements.get(text) ?? database.prepare(text);
      this.#statements.set(text, statement);
      return statement;
    };
    sql('BEGIN').run();
    try {
      const result = work(sql);
      sql('COMMIT').run();
      return result;
    } finally {
      if (database.isTransaction) database.exec('ROLLBACK');
    }
  }

  /** Moves the damaged file aside, and starts a new one with the tables that can still be read. */
  #replace(reason: string): void {
    const damaged = `${this.#path}.damaged`;
    this[Symbol.dispose]();
    // The log goes first. A log that a power cut left beside a new file would damage that one too.
    for (const suffix of ['-shm', '-wal', '']) {
      rmSync(damaged + suffix, { force: true });
      if (existsSync(this.#path + suffix)) renameSync(this.#path + suffix, damaged + suffix);
    }
    this.#database = openDatabase(this.#path);
    const lost = salvage(this.#database, damaged);
    const outcome = lost.length === 0 ? 'nothing was lost' : `these tables were lost: ${lost.join(', ')}`;
    this.#onDamage(`the history was damaged (${reason}) and is now ${damaged}; ${outcome}`);
  }
}

function openDatabase(path: string): DatabaseSync {
  // A static import would load SQLite in every agent, and the JavaScript engine of 32-bit nodes does not have it.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  if (path !== IN_MEMORY) closeSync(openSync(path, 'a', 0o600));
  const database = new DatabaseSync(path);
  try {
    const version = Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
    if (version > VERSION)
      throw new PlumpError(
        'PLUMP_CONFIG',
        `the history ${path} has version ${version}, and this release reads ${VERSION}`,
        {
          hint: 'upgrade this head, or move the file away',
        },
      );
    database.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = -512;
      PRAGMA journal_size_limit = ${2 ** 22}; PRAGMA max_page_count = ${MAX_BYTES / PAGE_BYTES}`);
    if (version > 0) checkSchema(database);
    else createSchema(database);
    if (version < VERSION) database.exec(`BEGIN; ${UPGRADE} COMMIT`);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/** A file has tables exactly if it has a version, since one transaction writes both. Anything else is damage. */
function checkSchema(database: DatabaseSync): void {
  if (tableCount(database) !== FIRST_TABLES.length) throw damage('tables are missing');
}

function createSchema(database: DatabaseSync): void {
  if (tableCount(database) > 0) throw damage('the version is missing');
  database.exec(`BEGIN; ${SCHEMA} COMMIT`);
}

function tableCount(database: DatabaseSync): number {
  const names = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
  return names.filter(({ name }) => FIRST_TABLES.includes(String(name))).length;
}

/** Copies the tables that are intact, and returns the names of the others. */
function salvage(database: DatabaseSync, damaged: string): string[] {
  const succeeds = (action: () => unknown) => {
    try {
      action();
      return true;
    } catch {
      return false;
    }
  };
  if (!succeeds(() => database.prepare('ATTACH ? AS damaged').run(damaged))) return TABLES;
  // With a WHERE clause SQLite builds new indexes, instead of copying the old ones, which may be the damaged part.
  const copy = (table: string) => {
    const intact = table === 'samples' ? 'json_valid(users) AND json_valid(members)' : 'row > 0';
    // A file of version 1 has fewer columns.
    const { columns } =
      database.prepare("SELECT group_concat(name) AS columns FROM pragma_table_info(?, 'damaged')").get(table) ?? {};
    database.exec(`INSERT INTO main.${table} (${String(columns)}) SELECT * FROM damaged.${table} WHERE ${intact}`);
  };
  const lost = TABLES.filter((table) => !succeeds(() => copy(table)));
  database.exec('DETACH damaged');
  return lost;
}

function damage(reason: string): Error {
  return Object.assign(new Error(reason), { errcode: 11 });
}

/** SQLite does not check the contents of a text, so JSON that does not parse is damage too. */
function isDamage(error: unknown): boolean {
  return error instanceof SyntaxError || DAMAGE_CODES.has(Number((error as { errcode?: unknown }).errcode) & 0xff);
}
