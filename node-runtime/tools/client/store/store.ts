// A user's private store of detached sweeps and Slurm jobs. docs/internals/formats.md describes it.
import { accessSync, closeSync, constants, existsSync, fsyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { DatabaseSync, SQLInputValue, StatementSync } from 'node:sqlite';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { BUSY_MARKER } from '../../../common/model/job/submission.ts';
import { fullDiskAmong } from './full-disk.ts';
import { agentClient } from '../agent-client.ts';
import { isInsideJob } from '../agent-restarts.ts';
import { open } from 'node:fs/promises';
import { groupCommit } from '../../../common/base/group-commit.ts';

const FILE_NAME = 'store.db';
const LOCK_TIMEOUT_MS = 60_000;
const PROBE_INTERVAL_MS = 5000;
const SQLITE_BUSY = 5;

/** Each step leads to the next version of the schema, which is stored as SQLite's user_version. */
const SCHEMA_STEPS = [
  `
CREATE TABLE launches (number INTEGER PRIMARY KEY, launch TEXT NOT NULL) STRICT;
CREATE TABLE sweeps (number INTEGER PRIMARY KEY, submitted INTEGER NOT NULL, command TEXT NOT NULL,
  directory TEXT NOT NULL, joblog TEXT NOT NULL, isLive INTEGER NOT NULL, total INTEGER NOT NULL, mark TEXT NOT NULL,
  state TEXT NOT NULL DEFAULT 'waiting', done INTEGER NOT NULL DEFAULT 0, failed INTEGER NOT NULL DEFAULT 0,
  isCancelled INTEGER NOT NULL DEFAULT 0, expectedEnd INTEGER, ended INTEGER, status INTEGER, text TEXT) STRICT;
CREATE TABLE jobs (number INTEGER PRIMARY KEY, submitted INTEGER NOT NULL, definition TEXT NOT NULL) STRICT;
CREATE TABLE tasks (id INTEGER PRIMARY KEY, number INTEGER NOT NULL, arrayIndex INTEGER,
  state TEXT NOT NULL DEFAULT 'PENDING', restarts INTEGER NOT NULL DEFAULT 0, pid INTEGER, started INTEGER,
  ended INTEGER, status INTEGER, signal INTEGER, host TEXT, cpuMs INTEGER, peakBytes INTEGER, reason TEXT) STRICT;
CREATE INDEX tasksByJob ON tasks (number, state);
CREATE INDEX tasksByEnd ON tasks (ended);`,
  `
ALTER TABLE sweeps ADD COLUMN programs TEXT NOT NULL DEFAULT '[]';
ALTER TABLE sweeps ADD COLUMN isRetried INTEGER NOT NULL DEFAULT 0;
CREATE TABLE endedLaunches (number INTEGER PRIMARY KEY, launch TEXT NOT NULL) STRICT;
CREATE TABLE outputs (number INTEGER NOT NULL, seq INTEGER NOT NULL, position INTEGER NOT NULL, start INTEGER NOT NULL,
  end INTEGER NOT NULL, PRIMARY KEY (number, seq)) STRICT, WITHOUT ROWID;
CREATE TABLE waits (number INTEGER PRIMARY KEY, reason TEXT NOT NULL) STRICT;`,
  `
CREATE TABLE steps (id INTEGER NOT NULL, step INTEGER NOT NULL, started INTEGER NOT NULL, ended INTEGER,
  status INTEGER NOT NULL, signal INTEGER NOT NULL, tasks INTEGER NOT NULL, cpus INTEGER NOT NULL, name TEXT NOT NULL,
  PRIMARY KEY (id, step)) STRICT, WITHOUT ROWID;`,
  `
ALTER TABLE sweeps ADD COLUMN isPaused INTEGER NOT NULL DEFAULT 0;
ALTER TABLE sweeps ADD COLUMN throttle TEXT;
ALTER TABLE sweeps ADD COLUMN kills TEXT NOT NULL DEFAULT '[]';
CREATE TABLE sweepJobs (number INTEGER NOT NULL, seq INTEGER NOT NULL, state TEXT NOT NULL, command TEXT NOT NULL,
  host TEXT, started INTEGER, ended INTEGER, status INTEGER, signal INTEGER, text TEXT, output TEXT,
  isLogged INTEGER NOT NULL, PRIMARY KEY (number, seq)) STRICT, WITHOUT ROWID;
ALTER TABLE tasks ADD COLUMN isHeld INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tasks ADD COLUMN askedRestarts INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tasks ADD COLUMN isRequeuing INTEGER NOT NULL DEFAULT 0;`,
];
const VERSION = SCHEMA_STEPS.length;

/** Every method throws PlumpError PLUMP_DISK if the database fails. Each commit is on the disk when it returns. */
export class Store implements Disposable {
  readonly directory: string;
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  #probe: { readonly at: number; readonly trouble: string | undefined } | undefined;

  /** Creates the database if it is missing. @param directory the default is that of the calling user */
  constructor(directory = ownDirectory()) {
    this.directory = directory;
    // A static import would fail on the JavaScript engine of 32-bit nodes, which runs the same bundle.
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
    this.#database = this.#guarded(
      () => new DatabaseSync(path.join(directory, FILE_NAME), { timeout: LOCK_TIMEOUT_MS }),
    );
    try {
      this.#guarded(() => this.#prepareSchema());
    } catch (error) {
      this.#database.close();
      throw error;
    }
  }

  /** Returns the calling user's store, or undefined if she has never submitted anything. */
  static existing(directory = ownDirectory()): Store | undefined {
    return existsSync(path.join(directory, FILE_NAME)) ? new Store(directory) : undefined;
  }

  all<Row>(sql: string, ...values: SQLInputValue[]): Row[] {
    return this.#guarded(() => this.#statement(sql).all(...values) as Row[]);
  }

  /** Returns the number of changed rows. */
  run(sql: string, ...values: SQLInputValue[]): number {
    return this.#guarded(() => Number(this.#statement(sql).run(...values).changes));
  }

  /** Like {@link run}, but the change is on the disk only after {@link flush}. */
  runUnflushed(sql: string, ...values: SQLInputValue[]): number {
    this.#database.exec('PRAGMA synchronous = NORMAL');
    try {
      return this.run(sql, ...values);
    } finally {
      this.#database.exec('PRAGMA synchronous = FULL');
    }
  }

  /** Callers share the wait, beside the event loop. SQLite has no lock on its log that this close could release. */
  readonly flush = groupCommit<void>(async () => {
    await using log = await open(path.join(this.directory, `${FILE_NAME}-wal`), 'r');
    await log.datasync();
  });

  transaction<T>(work: () => T): T {
    this.run('BEGIN IMMEDIATE');
    try {
      const result = work();
      this.run('COMMIT');
      return result;
    } finally {
      if (this.#database.isTransaction) this.run('ROLLBACK');
    }
  }

  /** Commits a change that the supervisor must act on, and has the agent start that. */
  async submit<T>(work: () => T): Promise<T> {
    const result = this.transaction(() => {
      this.#guarded(() => this.#markBusy());
      return work();
    });
    // An agent that is away now finds the marker later.
    await agentClient()
      .startSupervisor()
      .catch(() => {});
    return result;
  }

  /** Removes the marker unless there is work. No submission can come between the two. Returns whether it did. */
  markIdle(hasWork: () => boolean): boolean {
    return this.transaction(() => {
      if (hasWork()) return false;
      rmSync(path.join(this.directory, BUSY_MARKER), { force: true });
      return true;
    });
  }

  /** A full disk stops all of the user's work, and that reason cannot be stored. */
  get trouble(): string | undefined {
    if (this.#probe === undefined || performance.now() - this.#probe.at > PROBE_INTERVAL_MS)
      this.#probe = { at: performance.now(), trouble: fullDiskAmong([this.directory]) };
    return this.#probe.trouble;
  }

  /** The value changes whenever another process has committed. */
  get version(): number {
    return this.all<{ data_version: number }>('PRAGMA data_version')[0]?.data_version ?? 0;
  }

  /** Returns the arguments and the environment of a submission, which are kept only until it has ended. */
  launchOf<Launch>(number: number): Launch | undefined {
    const [row] = this.all<{ launch: string }>('SELECT launch FROM launches WHERE number = ?', number);
    return row && (JSON.parse(row.launch) as Launch);
  }

  addLaunch(number: number, launch: object): void {
    this.run('INSERT INTO launches VALUES (?, ?)', number, JSON.stringify(launch));
  }

  removeLaunch(number: number): void {
    this.run('DELETE FROM launches WHERE number = ?', number);
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }

  #statement(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? this.#database.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }

  #markBusy(): void {
    writeFileSync(path.join(this.directory, BUSY_MARKER), '');
    flushFile(this.directory);
  }

  #prepareSchema(): void {
    const version = () => this.all<{ user_version: number }>('PRAGMA user_version')[0]?.user_version ?? 0;
    if (version() > VERSION)
      throw new PlumpError('PLUMP_CONFIG', `${this.directory} has version ${version()}, which needs a newer PlumpOS`);
    this.#database.exec('PRAGMA synchronous = FULL');
    if (version() === VERSION) return;
    this.#enterWalMode();
    this.transaction(() =>
      this.#database.exec(`${SCHEMA_STEPS.slice(version()).join('')} PRAGMA user_version = ${VERSION};`),
    );
  }

  /** SQLite does not apply its timeout here, so the first submissions of a user could fail each other. */
  #enterWalMode(): void {
    for (const deadline = performance.now() + LOCK_TIMEOUT_MS; ; )
      try {
        return this.#database.exec('PRAGMA journal_mode = WAL');
      } catch (error) {
        if ((error as { errcode?: number }).errcode !== SQLITE_BUSY || performance.now() > deadline) throw error;
      }
  }

  #guarded<T>(work: () => T): T {
    try {
      return work();
    } catch (cause) {
      if (cause instanceof PlumpError) throw cause;
      throw new PlumpError('PLUMP_DISK', `cannot use the store in ${this.directory}: ${messageOf(cause)}`, { cause });
    }
  }
}

/** Writes a file's content, or a directory's entries, to the disk. */
export function flushFile(file: string): void {
  using cleanUp = new DisposableStack();
  fsyncSync(cleanUp.adopt(openSync(file, 'r'), closeSync));
}

/**
 * An empty list would tell a workflow tool that its jobs are gone, so a store that is not mounted is an error.
 * @throws PlumpError if this process cannot reach the stores
 */
export function ownDirectory(): string {
  try {
    accessSync(PATHS.submissions, constants.X_OK);
  } catch (cause) {
    if (isInsideJob())
      throw new PlumpError('PLUMP_REFUSED', 'a job cannot submit or list detached work', {
        hint: "run the script outside any job, or with 'plumpos run --home --nomig'",
      });
    throw new PlumpError('PLUMP_NO_AGENT', 'detached work needs a head whose PlumpOS agent runs', { cause });
  }
  return path.join(PATHS.submissions, `${process.getuid?.()}`);
}
