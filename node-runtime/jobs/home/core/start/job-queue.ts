// Holds start requests until the limit on this home's jobs admits them, and then until a CPU is free somewhere.
import { isServed } from '../../../job/core/home-mounts.ts';
import type { HomeMount } from '../../../../common/model/job/job-spec.ts';
import type { Job } from '../../../job/core/job.ts';
import { NO_USAGE } from '../../../job/core/job-usage.ts';
import type { BatchBars } from '../batch/batch-bars.ts';
import type { BatchEstimates } from '../batch/batch-estimates.ts';
import { FairSemaphore } from './fair-semaphore.ts';
import type { CpuSlot, SlotNeed, SlotRequest } from '../home-deps.ts';
import type { Uses } from '../home-parts.ts';
import type { StartRequest } from './new-job.ts';
import { slotNeedOf } from './slot-need.ts';
import { StrandedJobs } from './stranded-jobs.ts';
import type { Ended, JobHook } from '../hooks.ts';
import { awaitEarlierTries, type TriesDeps } from './earlier-tries.ts';

type Deps = TriesDeps & Uses<'self' | 'kernel' | 'members' | 'settings' | 'balance' | 'failingHosts'>;

/** A start request that has no job in the table yet. */
export interface Queued {
  readonly request: StartRequest;
  /** When it was queued, on the wall clock. */
  readonly since: number;
  /** `limit` is `plumpos ctl set jobs`. Undefined if the job is about to start. */
  waitsFor: 'limit' | 'cpu' | 'fence' | undefined;
  job: Job | undefined;
}

/**
 * Jobs that wait for a CPU count towards the `jobs` limit and not towards the `queue` limit. A busy cluster therefore
 * refuses no job that an idle one would accept, and the balancer sees only a bounded number of them.
 */
export class JobQueue implements JobHook {
  readonly #home: Deps;
  readonly #batchBars: BatchBars;
  readonly #estimates: BatchEstimates;
  readonly #admitted: FairSemaphore;
  readonly #stranded: StrandedJobs;
  readonly #entries = new Set<Queued>();

  constructor(home: Deps, batchBars: BatchBars, estimates: BatchEstimates) {
    this.#home = home;
    this.#batchBars = batchBars;
    this.#estimates = estimates;
    this.#stranded = new StrandedJobs(home);
    this.#admitted = new FairSemaphore(
      () => home.settings().jobs,
      () => home.settings().queue,
    );
  }

  /** The queued requests in order of arrival. */
  list(): Queued[] {
    return [...this.#entries].filter(({ job }) => job === undefined || this.#home.table.known(job.id) === undefined);
  }

  /** Lists a request until its job is in the table or the result is disposed. */
  add(request: StartRequest): Queued & Disposable {
    const entry: Queued & Disposable = {
      request,
      since: Math.min(request.askedAt ?? Number.POSITIVE_INFINITY, this.#home.clock.wall()),
      waitsFor: undefined,
      job: undefined,
      [Symbol.dispose]: () => void this.#entries.delete(entry),
    };
    this.#entries.add(entry);
    return entry;
  }

  /**
   * Waits for the request's turn and creates its job, which counts towards the limit until it ends. The caller
   * must use or release the slot.
   * @throws PlumpError PLUMP_BUSY if the queue is full; the reason of `withdrawn` if that aborts first
   */
  async enter(entry: Queued, create: (request: StartRequest, granted: string | undefined) => Promise<Job>) {
    const { request } = entry;
    const user = String(request.spec.user.uid);
    const waitFor = (what: NonNullable<Queued['waitsFor']>) => {
      entry.waitsFor = what;
      request.onWait?.(what);
    };
    const onQueued = (ahead: number) => (request.onQueued(ahead), waitFor('limit'));
    const earlierTries = awaitEarlierTries(this.#home, request);
    if (earlierTries !== undefined) {
      waitFor('fence');
      await earlierTries;
    }
    const { batch } = request.options;
    await this.#admitted.enter(request.withdrawn, onQueued, user, batch);
    let slot: CpuSlot | undefined;
    try {
      const stated = slotNeedOf(this.#home, request, () => this.#batchBars.of(request.options));
      const need = stated && this.#estimates.applyTo(stated, request.options);
      const turn = { user, batch, userJobs: () => this.#admitted.slotsOf(user), onWait: () => waitFor('cpu') };
      // A copy would lose the need's getters.
      slot = need && (await this.#awaitSlot(Object.assign(need, turn), request));
      const spec = entry.waitsFor === undefined ? request.spec : await this.#withCurrentMounts(request);
      if (request.confirm !== undefined) await request.confirm();
      entry.waitsFor = undefined;
      // Until its restore is over, a signal cancels a resume and leaves the checkpoint alone.
      if (request.options.resumes === undefined) request.onStart?.();
      const usage = request.usage ?? NO_USAGE;
      const queuedMs = usage.queuedMs + Math.max(0, Math.round(this.#home.clock.wall() - entry.since));
      entry.job = await create({ ...request, spec, usage: { ...usage, queuedMs } }, slot?.member);
    } catch (error) {
      slot?.release();
      this.#admitted.leave(user);
      throw error;
    }
    return { job: entry.job, slot };
  }

  /** Counts a job that was running under the previous agent. */
  recovered(job: Job): void {
    this.#admitted.occupy(String(job.spec.user.uid));
  }

  restored(job: Job): void {
    for (const entry of this.#entries) if (entry.job === job) entry.request.onStart?.();
  }

  ended(job: Job, { next }: Ended): void {
    if (next === undefined) this.#admitted.leave(String(job.spec.user.uid));
  }

  /** Admits more jobs if the limit was raised, and fails the wide jobs that no living member can take. */
  round(): void {
    this.#admitted.admit();
    this.#stranded.check();
  }

  async #awaitSlot(need: SlotNeed & SlotRequest, { options, withdrawn }: StartRequest): Promise<CpuSlot | undefined> {
    const { balance, failingHosts, members } = this.#home;
    const { mayBeOn } = need;
    const usable = () => members().filter((member) => need.couldTake(member) && mayBeOn(member));
    need.mayBeOn = (member) => mayBeOn(member) && !failingHosts.avoids(options, member.overlay, usable);
    for (;;) {
      const slot = await this.#stranded.watch(
        need,
        withdrawn,
        async (signal) => await balance?.awaitSlot(need, signal),
      );
      if (slot === undefined) return undefined;
      // A failing host grants all of its CPUs when its trial is due, and only the first job may go there.
      if (!failingHosts.avoids(options, slot.member, usable)) {
        failingHosts.placed(options, slot.member);
        return slot;
      }
      slot.release();
    }
  }

  /** Drops mounts that disappeared while the job was queued, such as a USB stick whose mount point was removed. */
  async #withCurrentMounts({ spec, options }: StartRequest): Promise<StartRequest['spec']> {
    const { followed } = await this.#home.kernel.homeMounts();
    const mounted = new Set(followed.map((mount) => mount.path));
    const isKept = (mount: HomeMount) => mount.remote === true || !isServed(mount) || mounted.has(mount.path);
    // The images of a checkpoint refer to its mounts by their positions.
    return options.resumes === undefined
      ? { ...spec, mounts: spec.mounts.filter((mount, at) => at === 0 || isKept(mount)) }
      : spec;
  }
}
