// The entry point to a member's own jobs. It queues and starts them, and delegates migration, signals and monitoring.
import { sleep } from '../../base/clock.ts';
import { messageOf, PlumpError } from '../../base/errors.ts';
import type { GuestRef } from '../../model/guest.ts';
import type { HomeOps } from '../../model/guest-ops.ts';
import type { JobView, MoveProgress, MoveReport, PlaceView, WhyView } from '../../model/job.ts';
import type { SharedFile } from '../../model/shared-file.ts';
import { offload } from './migration/offload.ts';
import { type Destination, Mover } from './migration/mover.ts';
import { Starvation } from './migration/starvation.ts';
import { checkpointIdOf } from './checkpoints/checkpoint-store.ts';
import { Checkpoints } from './checkpoints/checkpoints.ts';
import { loseJob } from './checkpoints/lose-job.ts';
import { homeAccess } from './home-access.ts';
import { Addresses } from '../../job/core/addresses.ts';
import { HostLiveness } from './host-liveness.ts';
import { fetchExitReason, holdsAddress } from './stale-copies.ts';
import { endJob, SIGNALLED_STATUS } from './end.ts';
import { type HomeContext, type HomeDeps, emptyJobTables } from './home-context.ts';
import { sigillAdvice } from './job-cpu.ts';
import { JobQueue, type Queued } from './job-queue.ts';
import { JobTable } from './job-table.ts';
import { FAILURE_STATUS, currentRef, isSettled, type Job } from '../../job/core/job.ts';
import { withLivenessTracking } from './liveness-tracking.ts';
import { launch, type StartAnswer } from './launch.ts';
import { newJob, type StartRequest } from './new-job.ts';
import { recoverJob } from './recover.ts';
import { Signals } from './signals.ts';
import { JobPolicyUpdater, type JobPolicyChange } from './job-policy.ts';
import { FairSemaphore } from './fair-semaphore.ts';
import { viewOf } from './views.ts';
import { HostWatch, POLL_INTERVAL_MS } from './watch.ts';

/** More concurrent starts would only compete for the same disks and CPUs. */
const MAX_CONCURRENT_STARTS = 16;

const ADDRESS_RETRY_DELAY_MS = 200;

/** The status that a shell reports for a program that SIGKILL ended. */
const SIGKILL_STATUS = 137;
/** How long to wait for a status that a deputy sent just before it exited. */
const STATUS_GRACE_MS = 3000;

/** Manages the jobs of this home from start to end. */
export class Home implements Disposable {
  readonly checkpoints: Checkpoints;
  readonly #context: HomeContext;
  readonly #mover: Mover;
  readonly #signals: Signals;
  readonly #policy: JobPolicyUpdater;
  readonly #watch: HostWatch;
  readonly #queue: JobQueue;
  readonly #starting = new FairSemaphore(
    () => MAX_CONCURRENT_STARTS,
    () => Number.POSITIVE_INFINITY,
  );
  readonly #addresses = new Addresses();
  readonly #stop = new AbortController();
  /** Aborts when the home shuts down and starts no more jobs. */
  readonly #closing = new AbortController();
  readonly #launches = new Map<string, Promise<StartAnswer>>();
  /** New jobs that may not be in the table yet. Their addresses are already in use. */
  readonly #newJobs = new Set<Job>();
  #timer: Disposable | undefined;

  /** @param recovered the journal's jobs of the current boot */
  constructor(deps: HomeDeps, recovered: readonly Job[]) {
    const liveness = new HostLiveness(deps.clock, deps.memory);
    const failed = (error: unknown) => deps.event('job.journal', `cannot update the job journal: ${messageOf(error)}`);
    const table = new JobTable(deps.journal, recovered, failed);
    const access = homeAccess(deps, () => this.#context, this.#stop.signal);
    this.#context = {
      ...deps,
      host: (member) => withLivenessTracking(deps.host(member), () => liveness.heard(member)),
      table,
      access,
      liveness,
      stop: this.#stop.signal,
      settled: (job) => {
        this.#watch.settled(job);
        this.#signals.deliver(job);
      },
      ...emptyJobTables(),
      seen: (job) => this.#watch.lastReports.get(job.id),
      ended: (job) => {
        this.#watch.forget(job);
        starvation.forget(job);
        this.#queue.ended(job);
      },
      relaunch: (job) => {
        this.#watch.forget(job);
        starvation.forget(job);
        void this.#launch(job).catch(() => {});
      },
    };
    this.#mover = new Mover(this.#context);
    this.checkpoints = new Checkpoints(this.#context, this.#mover);
    const starvation = new Starvation(this.#context, this.#mover);
    this.#watch = new HostWatch(this.#context, (job, view) => starvation.onReport(job, view));
    this.#signals = new Signals(this.#context);
    this.#policy = new JobPolicyUpdater(this.#context);
    this.#queue = new JobQueue(this.#context);
  }

  /** Recovers the jobs that the previous agent left, and starts to poll their hosts. */
  begin(): void {
    this.#context.liveness.see(this.#context.members());
    for (const job of this.#context.table.all()) {
      if (job.end === undefined) this.#queue.recovered(job);
      if (job.state === 'starting') void this.#launch(job).catch(() => {});
      else this.#inBackground(recoverJob(this.#context, job));
    }
    this.#inBackground(this.#context.access.recover());
    this.#tick();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#stop.abort(new PlumpError('PLUMP_STOPPED', 'the agent is stopping'));
  }

  get reports(): readonly MoveReport[] {
    return this.#mover.reports;
  }

  /** The queued requests in order of arrival. */
  queued(): readonly Queued[] {
    return this.#queue.list();
  }

  /** Starts a job. A deputy that repeats its request after an agent restart gets its existing job. */
  async start(request: StartRequest): Promise<StartAnswer> {
    const { deputy } = request;
    const known = this.#context.table.byDeputy(deputy.pid, deputy.start);
    if (known !== undefined) return this.#launches.get(known.id) ?? { job: known };
    const withdrawn = AbortSignal.any([request.withdrawn, this.#closing.signal]);
    using queued = this.#queue.add({ ...request, withdrawn });
    const job = await this.#queue.admit(queued, (admitted) => this.#jobFor(admitted));
    return await this.#launch(job, request.withdrawn);
  }

  /** Ends the job of a deputy that has exited. Its status may still be in transit; a killed deputy sends none. */
  async deputyGone(job: Job): Promise<void> {
    const { withoutDeputy, relay } = this.#context;
    withoutDeputy.add(job);
    await endJob(this.#context, job, { status: undefined, text: '' });
    await relay.remove(job);
    if (job.end?.status === undefined) this.#inBackground(this.#awaitStatus(job));
  }

  async #awaitStatus(job: Job): Promise<void> {
    const { table, clock, stop } = this.#context;
    await sleep(clock, STATUS_GRACE_MS, stop);
    await table.recordStatus(job, FAILURE_STATUS, 'the deputy is gone, so the exit status of the job is unknown');
  }

  /** Records the status that the deputy reports. Returns a message for the user if there is advice about it. */
  ended(id: string, deputyToken: string, status: number, successor?: Omit<Job['deputy'], 'token'>): string | undefined {
    const job = this.#context.table.known(id);
    if (job === undefined || job.deputy.token !== deputyToken) return undefined;
    if (job.end === undefined && successor !== undefined) {
      job.successor = { pid: successor.pid, start: successor.start, status };
      this.#inBackground(this.#context.table.update(job));
    } else if (job.end === undefined) this.#inBackground(endJob(this.#context, job, { status, text: '' }));
    else this.#inBackground(this.#context.table.recordStatus(job, status));
    // The host's report of the exit may have come first, and it does not say that the job was killed.
    if (status > SIGNALLED_STATUS) this.#inBackground(this.#context.access.killed(job));
    if (successor !== undefined) return sigillAdvice(job, status, this.#context.members());
    this.#inBackground(this.checkpoints.finished(job, status));
    return sigillAdvice(job, status, this.#context.members()) ?? this.checkpoints.advice(job, status);
  }

  sharedFiles(job: Job): readonly SharedFile[] {
    return this.#context.seen(job)?.sharedFiles ?? [];
  }

  fail(job: Job, text: string): void {
    this.#inBackground(endJob(this.#context, job, { status: FAILURE_STATUS, text }));
  }

  jobs(): readonly Job[] {
    return this.#context.table.all();
  }

  endedJobs(): readonly Job[] {
    return this.#context.table.ended();
  }

  byPid(pid: number): Job | undefined {
    return this.#context.table.byPid(pid);
  }

  view(job: Job): JobView {
    return viewOf(job, this.#context.self, this.#context.liveness, this.#watch.lastReports);
  }

  move(job: Job, to: Destination | 'home'): Promise<MoveReport> {
    return this.#mover.moveOnRequest(job, to === 'home' ? { member: this.#context.self } : to);
  }

  /** Jobs that are on another member or are migrating. */
  away(): readonly Job[] {
    const { table, self } = this.#context;
    return table.live().filter(({ host, move }) => host !== self || move !== undefined);
  }

  /** Migrates the job home, after any migration that is in progress. */
  async bring(job: Job): Promise<void> {
    const { self } = this.#context;
    await this.#mover.moveAfter(job, () => (job.host === self ? undefined : { member: self }));
  }

  /** The members that answer, and for each the reason why it takes no guests, if any. */
  async places(): Promise<PlaceView[]> {
    const places = await this.#context.places();
    return places.map(({ overlay, closed }) => ({ overlay, ...(closed === undefined ? {} : { closed }) }));
  }

  why(job: Job): Promise<WhyView> {
    return this.#mover.why(job);
  }

  progress(job: Job): Promise<MoveProgress> {
    return this.#mover.progress(job);
  }

  /** The job's resources that prevent a migration. */
  held(job: Job): Promise<readonly string[]> {
    return this.#mover.held(job);
  }

  /** Gives up a silent host before the `lost-ttl`. @throws PlumpError PLUMP_REFUSED if its host answers */
  async forget(job: Job): Promise<void> {
    const name = this.#context.liveness.name(job.host);
    if (this.view(job).state !== 'lost')
      throw new PlumpError('PLUMP_REFUSED', `job ${job.deputy.pid} is not lost: its host ${name} answers`, {
        hint: `plumpos kill ${job.deputy.pid}`,
      });
    await loseJob(this.#context, job, `the job was forgotten while its host ${name} was silent`);
  }

  /** Ends all jobs because this home is shutting down. Their deputies print the text. */
  async endAll(text: string): Promise<void> {
    // Close the queue first, or each job that ends would let a queued one start.
    this.#closing.abort(new PlumpError('PLUMP_REFUSED', text));
    const all = new Set([...this.#context.table.live(), ...this.#newJobs]);
    await Promise.all([...all].map((job) => endJob(this.#context, job, { status: FAILURE_STATUS, text })));
    await this.#context.access.endLingers();
  }

  /** Resolves when the signal is delivered, or is queued for delivery after a start or migration. */
  signal(job: Job, signal: number): Promise<void> {
    return this.#signals.send(job, signal);
  }

  /** Delivers a signal without queueing it. @throws PlumpError PLUMP_BUSY while the job starts or migrates */
  async signalNow(job: Job, signal: number): Promise<void> {
    const { host, self, newToken } = this.#context;
    checkSettled(job);
    await host(job.host).signal(currentRef(self, job), signal, newToken());
  }

  /** @throws PlumpError PLUMP_BUSY while the job starts or migrates: a change on the source could miss the dump */
  async nice(job: Job, nice: number): Promise<void> {
    checkSettled(job);
    await this.#context.host(job.host).nice(currentRef(this.#context.self, job), nice);
    job.spec = { ...job.spec, nice };
    await this.#context.table.update(job);
  }

  steer(job: Job, change: JobPolicyChange): Promise<void> {
    return this.#policy.steer(job, change);
  }

  /** The requests that another member may send to this home. They apply only to jobs that the sender hosts. */
  opsFor(sender: string): HomeOps {
    return {
      exited: async (ref, exit) => {
        const { table, self } = this.#context;
        const known = ref.home === self ? table.known(ref.id) : undefined;
        if (known?.end)
          return fetchExitReason(this.#context, known, { member: sender, generation: ref.generation, text: exit.text });
        const job = this.#hosted(sender, ref);
        await endJob(this.#context, job, {
          status: exit.text === undefined ? undefined : SIGKILL_STATUS,
          text: exit.text ?? '',
        });
      },
      takeAway: async (ref) => this.#mover.takeAway(this.#hosted(sender, ref, { coming: true }), sender),
      giveAway: async (ref, place) => offload(this.#context, this.#mover, this.#hosted(sender, ref), place),
    };
  }

  /** Finds a job that the sender hosts. With `coming`, a job that is migrating to the sender also counts. */
  #hosted(sender: string, { home, id, generation }: GuestRef, { coming = false } = {}): Job {
    const job = this.#context.table.get(id);
    const matches = (copy: { generation: number } | undefined, member?: string) =>
      member === sender && copy?.generation === generation;
    if (home === this.#context.self && job !== undefined && job.end === undefined)
      if (matches(job, job.host) || (coming && matches(job.move, job.move?.to))) return job;
    throw new PlumpError('PLUMP_DENIED', `this home has no job ${id} of generation ${generation} on ${sender}`);
  }

  /** Creates the job. Ended jobs keep their addresses until their copies are removed, so this may wait for one. */
  async #jobFor(request: StartRequest): Promise<Job> {
    for (;;) {
      request.withdrawn.throwIfAborted();
      try {
        return this.#newJob(request);
      } catch (error) {
        if (!(error instanceof PlumpError && error.code === 'PLUMP_BUSY')) throw error;
        await sleep(this.#context.clock, ADDRESS_RETRY_DELAY_MS, request.withdrawn);
      }
    }
  }

  #newJob(request: StartRequest): Job {
    const others = [...this.#context.table.all(), ...this.#newJobs];
    // A resumed job takes over the address of its predecessor.
    const taken = others.filter(
      (job) => holdsAddress(this.#context, job) && checkpointIdOf(job) !== request.wish.resumes,
    );
    const address = () => this.#addresses.next(taken, this.#context.number(), request.address);
    const job = newJob(this.#context, request, address);
    this.checkpoints.admit(job, others);
    this.#newJobs.add(job);
    return job;
  }

  #launch(job: Job, withdrawn?: AbortSignal): Promise<StartAnswer> {
    const begun = job.recovery ? this.checkpoints.relaunch(job) : launch(this.#context, this.#starting, job, withdrawn);
    const launching = begun.finally(() => {
      this.#newJobs.delete(job);
      if (this.#launches.get(job.id) === launching) this.#launches.delete(job.id);
    });
    this.#launches.set(job.id, launching);
    return launching;
  }

  #inBackground(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      if (!this.#stop.signal.aborted) this.#context.event('job.trouble', messageOf(error));
    });
  }

  #tick(): void {
    this.#watch.round();
    this.#queue.recheck();
    this.checkpoints.round();
    this.#timer = this.#context.clock.after(POLL_INTERVAL_MS, () => this.#tick());
  }
}

function checkSettled(job: Job): void {
  if (!isSettled(job)) throw new PlumpError('PLUMP_BUSY', `job ${job.deputy.pid} is starting or migrating: try again`);
}
