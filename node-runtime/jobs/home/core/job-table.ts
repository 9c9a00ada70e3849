// The in-memory table of a home's jobs, backed by the journal.
import { addressOf, type Job } from '../../job/core/job.ts';
import { endOf, hasEnded } from '../../job/core/job-state.ts';

/** Persistent storage from which a restarted agent recovers its jobs. */
export interface Journal {
  /** @param durable whether to fsync before resolving */
  put(job: Job, durable: boolean): Promise<void>;
  remove(id: string): Promise<void>;
  /** Stores how a job ended, so that `plumpos wait` works across an agent restart. Only the latest are kept. */
  keepEnded(job: Job): Promise<void>;
  /** The stored ended jobs, oldest first. */
  ended(): readonly Job[];
}

const MAX_ENDED_ARGS = 64;

/** Drops the large fields that an ended job does not need, because many ended jobs stay in memory. */
function shortened(spec: Job['spec']): Job['spec'] {
  return { ...spec, argv: spec.argv.slice(0, MAX_ENDED_ARGS), env: [], mounts: [] };
}

/** The number of ended jobs that are remembered for `plumpos wait`. */
const MAX_ENDED = 1000;

/**
 * Use {@link save} for a change that must be in the journal before the next step. Use {@link update} where recovery
 * from the older journal entry would reach the same result.
 */
export class JobTable {
  readonly #journal: Journal;
  readonly #onError: (error: unknown) => void;
  readonly #jobs = new Map<string, Job>();
  readonly #ended = new Map<string, Job>();
  readonly #replaced = new WeakSet<Job>();

  constructor(journal: Journal, jobs: readonly Job[], onError: (error: unknown) => void) {
    this.#journal = journal;
    this.#onError = onError;
    for (const job of jobs) this.#jobs.set(job.id, job);
    for (const job of journal.ended()) this.#ended.set(job.id, job);
  }

  /** The live jobs, and the ended jobs that still have stale copies. */
  all(): Job[] {
    return [...this.#jobs.values()];
  }

  live(): Job[] {
    return this.all().filter((job) => !hasEnded(job));
  }

  /** Whether a live job has this IP address. */
  usesAddress(address: string): boolean {
    return this.live().some((job) => addressOf(job) === address);
  }

  /** The recently ended jobs, oldest first. */
  ended(): Job[] {
    return [...this.#ended.values()];
  }

  get(id: string): Job | undefined {
    return this.#jobs.get(id);
  }

  /** Like {@link get}, but also finds recently ended jobs. */
  known(id: string): Job | undefined {
    return this.#jobs.get(id) ?? this.#ended.get(id);
  }

  /** Finds the newest live job with this deputy pid, or else the last ended job that had it. */
  byPid(pid: number): Job | undefined {
    const own = (job: Job) => job.deputy.pid === pid;
    return this.live().findLast(own) ?? this.ended().findLast(own);
  }

  byDeputy(pid: number, start: string): Job | undefined {
    return this.all().find(({ deputy }) => deputy.pid === pid && deputy.start === start);
  }

  /** Gives a job a new record, which the caller must save. Saving the old one has no effect from now on. */
  replace(old: Job, next: Job): void {
    this.#replaced.add(old);
    this.#jobs.set(next.id, next);
  }

  async save(job: Job, { durable = false } = {}): Promise<void> {
    if (this.#replaced.has(job)) return;
    if (hasEnded(job)) this.#remember(job);
    if (hasEnded(job) && job.staleCopies.length === 0) {
      this.#jobs.delete(job.id);
      job.spec = shortened(job.spec);
      if (endOf(job)?.status !== undefined) await this.keepEnded(job);
      await this.#journal.remove(job.id);
      return;
    }
    this.#jobs.set(job.id, job);
    await this.#journal.put(job, durable);
  }

  /** Like {@link save}, but only reports a failed write (such as a full disk) instead of throwing. */
  async update(job: Job): Promise<void> {
    await this.save(job).catch(this.#onError);
  }

  /** Stores an ended job again after its status has become known. */
  async keepEnded(job: Job): Promise<void> {
    await this.#journal.keepEnded(job).catch(this.#onError);
  }

  #remember(job: Job): void {
    this.#ended.delete(job.id);
    this.#ended.set(job.id, job);
    for (const id of this.#ended.keys()) {
      if (this.#ended.size <= MAX_ENDED) break;
      this.#ended.delete(id);
    }
  }
}
