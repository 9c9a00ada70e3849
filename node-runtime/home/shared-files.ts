// Watches for files that are used on several members in ways that NFS cannot support: appends and SQLite's WAL mode.
import { textOf } from '../base/byte-text.ts';
import type { Clock } from '../base/clock.ts';
import { withoutControls } from '../base/controls.ts';
import { pollAfter } from '../base/paced-polls.ts';
import { isServed, mountOf } from '../job/core/home-mounts.ts';
import type { Job } from '../job/core/job.ts';
import type { SharedFile } from '../model/shared-file.ts';
import { WAL_REASON } from './home-needs.ts';
import { withFileOn } from './linux/file-on-mount.ts';
import { type LocalWrites, watchLocalWrites } from './linux/local-writes.ts';
import { hasEnded, isSettled } from '../job/core/job-state.ts';

/** What the watcher needs of its home. */
export interface SharedFilesHome {
  jobs(): readonly Job[];
  /** The files that the job's host last saw it use. */
  sharedFiles(job: Job): readonly SharedFile[];
  /** Ends the job as a failure of PlumpOS, with this text. */
  fail(job: Job, text: string): void;
}

/** The jobs of one user that use one file. */
interface Use extends SharedFile {
  readonly jobs: Job[];
}

/** Where a job that uses a database runs: at home, or on the member with this overlay address. */
export type DatabaseHost = 'home' | readonly string[];

const POLL_INTERVAL_MS = 500;
/** Each watch is a fanotify group, of which a user may have 128. */
const MAX_WATCHES = 64;
const MAX_WARNINGS = 1000;

/**
 * Processes of one member share a page cache, so their appends are atomic and SQLite's shared memory works. A job that
 * uses home's files through NFS shares it with neither other members nor home's own programs.
 */
export class SharedFiles implements Disposable {
  readonly #home: SharedFilesHome;
  readonly #clock: Clock;
  readonly #onWarning: (text: string) => void;
  readonly #watches = new Map<string, LocalWrites>();
  /** The warnings by the token of the job's deputy, until the job's deputy has asked for them. */
  readonly #warnings = new Map<string, string>();
  /** The databases of requests that are not jobs yet. */
  readonly #starting = new Set<{ readonly databases: readonly string[]; readonly where: DatabaseHost }>();
  #timer: Disposable | undefined;

  constructor(home: SharedFilesHome, clock: Clock, onWarning: (text: string) => void) {
    this.#home = home;
    this.#clock = clock;
    this.#onWarning = onWarning;
    this.#poll();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    for (const watch of this.#watches.values()) watch[Symbol.dispose]();
  }

  /** Returns where the jobs that use one of these databases run, if there are any. */
  hostOf(databases: readonly string[]): DatabaseHost | undefined {
    const live = this.#home.jobs().filter((job) => !hasEnded(job));
    const users = live.map(({ options }) => ({ databases: options.databases ?? [], where: options.where }));
    const where = [...users, ...this.#starting].find((user) => user.databases.some((file) => databases.includes(file)));
    return where?.where === 'best' ? 'home' : where?.where;
  }

  /** Makes {@link hostOf} count a request while it is queued or starting. */
  reserve(databases: readonly string[], where: DatabaseHost): Disposable {
    const entry = { databases, where };
    this.#starting.add(entry);
    return { [Symbol.dispose]: () => this.#starting.delete(entry) };
  }

  /** Adds a job's warning, if it has one, to the advice for its deputy. Each warning is returned once. */
  withWarning(deputyToken: string, advice: string | undefined): string | undefined {
    const warning = this.#warnings.get(deputyToken);
    this.#warnings.delete(deputyToken);
    return warning === undefined || advice === undefined ? (warning ?? advice) : `${advice}; ${warning}`;
  }

  /** Looks for conflicts now. A short job could begin and end between two polls. */
  check(): void {
    const uses = this.#uses();
    for (const [key, watch] of this.#watches) {
      if (uses.get(key)?.jobs.some(({ local }) => !local) === true) continue;
      watch[Symbol.dispose]();
      this.#watches.delete(key);
    }
    for (const [key, use] of uses) {
      const isWrittenHere = this.#watchOf(key, use)?.happened() === true;
      if (use.kind === 'wal') this.#protectDatabase(use, isWrittenHere);
      else if (isWrittenHere || new Set(use.jobs.map(cacheOf)).size > 1) this.#warn(use);
    }
  }

  #poll(): void {
    this.#timer = pollAfter(this.#clock, POLL_INTERVAL_MS, () => this.#poll());
    this.check();
  }

  /** Jobs are grouped by user, so that a host cannot end another user's job with a false report. */
  #uses(): Map<string, Use> {
    const uses = new Map<string, Use>();
    for (const job of this.#home.jobs().filter(isSettled)) {
      const predicted = (job.options.appends ?? []).map((path) => ({ kind: 'append', path }) as const);
      for (const file of [...predicted, ...this.#home.sharedFiles(job)]) {
        const key = `${job.spec.user.uid} ${file.kind} ${file.path}`;
        const use = uses.get(key) ?? { ...file, jobs: [] };
        if (!use.jobs.includes(job)) use.jobs.push(job);
        uses.set(key, use);
      }
    }
    return uses;
  }

  #watchOf(key: string, { kind, path, jobs }: Use): LocalWrites | undefined {
    const remote = jobs.find(({ local }) => !local);
    if (remote === undefined || this.#watches.has(key) || this.#watches.size >= MAX_WATCHES)
      return this.#watches.get(key);
    const mount = mountOf(remote.spec.mounts.filter(isServed), path);
    const file = textOf(kind === 'wal' ? `${path}-wal` : path);
    try {
      const watch = mount && withFileOn(textOf(mount.path), file, watchLocalWrites);
      if (watch !== undefined) this.#watches.set(key, watch);
      return watch;
    } catch {
      // The mount point is gone.
      return undefined;
    }
  }

  #warn({ path, jobs }: Use): void {
    const text =
      `warning: lines of ${shown(path)} may be lost, because it was written on several members at once ` +
      '(put the >> outside plumpos run, or use one file per job)';
    for (const job of jobs.filter(({ deputy }) => !this.#warnings.has(deputy.token))) {
      this.#warnings.set(job.deputy.token, text);
      this.#onWarning(`job ${job.deputy.pid}: ${text}`);
    }
    // A deputy that was killed never asks.
    for (const token of [...this.#warnings.keys()].slice(0, -MAX_WARNINGS)) this.#warnings.delete(token);
  }

  /** A writer at home keeps the database, because it may not be a job. Otherwise the member of the oldest job does. */
  #protectDatabase({ path, jobs }: Use, isWrittenHere: boolean): void {
    const [oldest] = jobs.toSorted((a, b) => a.startedAt - b.startedAt);
    const keeper = isWrittenHere || oldest === undefined ? LOCAL : cacheOf(oldest);
    for (const job of jobs.filter((user) => cacheOf(user) !== keeper))
      this.#home.fail(job, `the job was ended because ${shown(path)} is also in use elsewhere: ${WAL_REASON}`);
  }
}

const LOCAL = 'local';

/** Names the page cache through which a job sees home's files. */
function cacheOf({ local, host }: Job): string {
  return local ? LOCAL : host;
}

/** A path from a host is arbitrary bytes. */
function shown(path: string): string {
  return withoutControls(textOf(path), '?').slice(0, 200);
}
