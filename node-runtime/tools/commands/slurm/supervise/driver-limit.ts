// Limits drivers: the Slurm jobs that submit others. They give up their CPUs, so the queue would start them all at once.
import type { Job } from '../tasks.ts';

/** Drivers wait for the jobs that they submit, so they must leave most of home's `jobs` limit to those jobs. */
const MAX_SHARE = 1 / 3;
const MAX_AGE_MS = 3000;
/** The lowest default of that limit, which applies until the agent has answered once. */
const FALLBACK_LIMIT = 200;

/** Returns a test for the jobs whose files seem to submit, or that have submitted one of the open jobs. */
export function driversAmong(open: readonly Job[]): (job: Job) => boolean {
  const parents = new Set(open.map(({ definition }) => definition.parent?.number));
  return ({ number, definition }) => definition.submitsJobs === true || parents.has(number);
}

function depthOf({ definition }: Job): number {
  return definition.parent?.depth ?? 0;
}

/**
 * Returns how many more tasks of a driver may get a deputy. Each depth counts separately, because a driver may wait for
 * another that it has submitted.
 * @param active has a driver once for each of its tasks that has a deputy
 * @param window one more than the cluster's CPUs, of which each driver would hold one in Slurm
 */
export function roomForDriver(job: Job, active: readonly Job[], window: number, jobLimit: number): number {
  const alike = active.filter((other) => depthOf(other) === depthOf(job)).length;
  const share = Math.floor(MAX_SHARE * (jobLimit - (active.length - alike)));
  return Math.max(1, Math.min(window, share)) - alike;
}

/** The value of `plumpos ctl set jobs`, which is read only while there are drivers. */
export class JobLimit {
  readonly #read: () => Promise<number>;
  readonly #onRead: () => void;
  #value = FALLBACK_LIMIT;
  /** Infinity while a read is under way. */
  #readAt = -Infinity;

  constructor(read: () => Promise<number>, onRead: () => void) {
    this.#read = read;
    this.#onRead = onRead;
  }

  /** Returns undefined if the value has to be read first. `onRead` is called after that. */
  current(): number | undefined {
    if (performance.now() - this.#readAt > MAX_AGE_MS) void this.#refresh();
    return this.#readAt === Infinity ? undefined : this.#value;
  }

  async #refresh(): Promise<void> {
    this.#readAt = Infinity;
    this.#value = (await this.#read().catch(() => 0)) || this.#value;
    this.#readAt = performance.now();
    this.#onRead();
  }
}
