// Creates jobs and gives them their IP addresses.
import { PlumpError } from '../../base/errors.ts';
import { retryUntil } from '../../base/poll-until.ts';
import { Addresses } from '../../job/core/addresses.ts';
import type { Job } from '../../job/core/job.ts';
import type { Uses } from './home-parts.ts';
import { newJob, type StartRequest } from './new-job.ts';

const RETRY_DELAY_MS = 200;

type Deps = Uses<'self' | 'clock' | 'newToken' | 'number' | 'table' | 'hooks' | 'staleCopies'>;

export class NewJobs {
  readonly #home: Deps;
  readonly #addresses = new Addresses();
  /** Jobs that may not be in the table yet. Their addresses are already in use. */
  readonly pending = new Set<Job>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /**
   * Ended jobs keep their addresses until their copies are removed, so this may wait for one. The caller deletes the
   * job from {@link pending} after its launch.
   */
  create(request: StartRequest): Promise<Job> {
    const isBusy = (error: unknown) => error instanceof PlumpError && error.code === 'PLUMP_BUSY';
    const poll = { clock: this.#home.clock, intervalMs: RETRY_DELAY_MS, signal: request.withdrawn };
    return retryUntil(async () => this.#create(request), isBusy, poll);
  }

  #create(request: StartRequest): Job {
    const { table, staleCopies, hooks, number } = this.#home;
    request.withdrawn.throwIfAborted();
    const others = [...table.all(), ...this.pending];
    // A resumed job takes over the address of its predecessor.
    const isPredecessor = ({ id, options }: Job) => (options.resumes ?? id) === request.options.resumes;
    const taken = others.filter((job) => staleCopies.holdsAddress(job) && !isPredecessor(job));
    const job = newJob(this.#home, request, () => this.#addresses.next(taken, number(), request.address));
    for (const hook of hooks) hook.admit?.(job, others);
    this.pending.add(job);
    return job;
  }
}
