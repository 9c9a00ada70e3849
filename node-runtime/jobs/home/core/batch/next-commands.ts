// Lets a job go on with the next command of its batch. See docs/internals/short-jobs.md.
import { PlumpError } from '../../../../common/base/errors.ts';
import { MAX_SHORT_MS } from '../../../../common/model/job/batch-task.ts';
import type { Job, JobOptions } from '../../../job/core/job.ts';
import type { Uses } from '../home-parts.ts';
import { mustAwaitEarlierTries, type TriesDeps } from '../start/earlier-tries.ts';
import type { JobQueue, Queued } from '../start/job-queue.ts';
import type { NextCommand, StartRequest } from '../start/new-job.ts';
import { hasPidsLeft } from '../start/pid-ranges.ts';

type Deps = TriesDeps & Uses<'members' | 'places' | 'settings' | 'notes' | 'records' | 'failingHosts'>;

/** What a job was started with. A restarted agent does not know it, so the job then runs no further command. */
interface Origin {
  readonly request: StartRequest;
  readonly startedAt: number;
  /** The job has another object once it has been steered. */
  options: JobOptions;
  terms?: string;
}

/** Home cannot see the queues of other homes, so it ends a job of this age at an interval. A node seldom has a queue. */
const TURN = { ageMs: 5000, withOtherHeadsMs: 400, aloneMs: 2000 } as const;
/** For each queued request of other work, a job gives up its CPU at this interval. */
const YIELD_MS = 100;

export class NextCommands {
  readonly #home: Deps;
  readonly #queue: JobQueue;
  readonly #origins = new WeakMap<Job, Origin>();
  readonly #yieldedAt = new WeakMap<Queued, number>();
  #turnAt = 0;

  constructor(home: Deps, queue: JobQueue) {
    this.#home = home;
    this.#queue = queue;
  }

  started(job: Job, request: StartRequest): void {
    if (job.spec.isReusable) this.#origins.set(job, { request, startedAt: job.startedAt, options: job.options });
  }

  /**
   * From now on the job stands for this command, and its previous one counts as a success.
   * @throws PlumpError PLUMP_REFUSED if the command needs a new job
   */
  async goOn(job: Job | undefined, request: StartRequest, next: NextCommand): Promise<Job> {
    // The deputy repeats its request if the answer was lost.
    if (job?.earlierCommands === next.number) return job;
    const origin = job && this.#origins.get(job);
    const isOpen = job !== undefined && (await this.#takesJobs(job.host));
    if (!isOpen || origin === undefined || !this.#isLikeNew(job, origin, request, next) || this.#mustYield(job, origin))
      throw new PlumpError('PLUMP_REFUSED', 'the command needs a new job');
    origin.options = { ...request.options };
    await this.#home.records.wentOn(job, next, { argv: request.spec.argv, options: origin.options });
    this.#home.failingHosts.succeeded(job);
    return job;
  }

  async #takesJobs(host: string): Promise<boolean> {
    const isHost = ({ overlay }: { readonly overlay: string }): boolean => overlay === host;
    const place = (await this.#home.places(isHost)).find(isHost);
    return place !== undefined && (place.self || (place.closed === undefined && !this.#home.settings().stayHome));
  }

  /** Whether a new job for this request could be just like this one. */
  #isLikeNew(job: Job, origin: Origin, request: StartRequest, next: NextCommand): boolean {
    const home = this.#home;
    origin.terms ??= termsOf(origin.request);
    return (
      isUntouched(job, origin) &&
      job.spec.nice === request.spec.nice &&
      next.number === (job.earlierCommands ?? 0) + 1 &&
      termsOf(request) === origin.terms &&
      hasPidsLeft(job, next.lastPid, home.members()) &&
      home.notes?.refusalsOf(job, false) === undefined &&
      !home.failingHosts.endangers(job, job.host) &&
      !mustAwaitEarlierTries(home, request)
    );
  }

  #mustYield(job: Job, { startedAt }: Origin): boolean {
    const now = this.#home.clock.wall();
    const due = this.#queue.list().find((entry) => this.#isDue(entry, job, now));
    if (due !== undefined) this.#yieldedAt.set(due, now);
    else if (now - startedAt < TURN.ageMs || Math.abs(now - this.#turnAt) < this.#turnIntervalMs()) return false;
    this.#turnAt = now;
    return true;
  }

  #turnIntervalMs(): number {
    const hasOtherHead = this.#home.members().some(({ self, kind }) => kind === 'head' && !self);
    return hasOtherHead ? TURN.withOtherHeadsMs : TURN.aloneMs;
  }

  /** Other work gets CPUs until it has as many as this batch. */
  #isDue(entry: Queued, { options: { batch } }: Job, now: number): boolean {
    const [other, yieldedAt] = [entry.request.options.batch, this.#yieldedAt.get(entry)];
    if (other === batch || (entry.waitsFor !== 'cpu' && entry.waitsFor !== 'limit')) return false;
    if (yieldedAt !== undefined && Math.abs(now - yieldedAt) < YIELD_MS) return false;
    const live = this.#home.table.live();
    const count = (name: string | undefined): number => live.filter(({ options }) => options.batch === name).length;
    return count(other) === 0 || count(other) + 1 < count(batch);
  }
}

/** Whether the job runs where and as it began, and nothing is pending for it. */
function isUntouched(job: Job, origin: Origin): boolean {
  const { state, lastGeneration, generation, moves, lastSave, signals, deputyRefusal } = job;
  const isSame = moves === 0 && lastGeneration === generation && job.options === origin.options;
  return isSame && state.name === 'running' && signals.length === 0 && (lastSave ?? deputyRefusal) === undefined;
}

/** All that home has derived from a request, except what names its command. */
function termsOf({ spec, used, hostNetwork, options, mountTable }: StartRequest): string {
  return JSON.stringify([
    { ...spec, argv: undefined, env: undefined },
    used,
    hostNetwork,
    mountTable,
    { ...options, task: undefined, namedPorts: undefined },
  ]);
}

/** The balancer of a host takes a job that has run many commands for an old one, which would be worth moving. */
export function hasJustGoneOn(job: Job, now: number): boolean {
  return job.earlierCommands !== undefined && now - job.startedAt < MAX_SHORT_MS;
}
