// Admits migrations: checks that a job can move, chooses its target and limits the concurrent migrations per member.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { isUrgentReason, type OffloadRequest } from '../../../../common/model/job/guest.ts';
import type { JobView, MoveProgress, MoveReport, WhyView } from '../../../../common/model/job/job.ts';
import { obstacle, type Obstacle } from '../../../../common/model/obstacles/obstacle.ts';
import { noTarget, obstaclesOf, Refusal, whyView } from '../../../../common/model/obstacles/refusal.ts';
import type { Uses } from '../home-parts.ts';
import { currentRef, type Job, moveOf } from '../../../job/core/job.ts';
import { bestCandidates, type Candidate, criuObstacles, type Need, placementObstacles } from '../start/placement.ts';
import { FairSemaphore } from '../start/fair-semaphore.ts';
import { placesWithRequested } from '../start/start-offers.ts';
import { barOn } from '../batch/batch-bars.ts';
import { mayBeOn, moveObstacle, unlikeCpuObstacles } from '../start/constraints.ts';
import { needOfMove } from './move-need.ts';
import { currentCopyIn } from '../hosts/host-reports.ts';
import { type MoveDeps, moveJob } from './move.ts';
import { Steps } from '../transfer/steps.ts';
import { hasEnded, isStarting } from '../../../job/core/job-state.ts';
import { JobLocks } from './job-lock.ts';

type Deps = MoveDeps & Uses<'random' | 'places' | 'settings' | 'notes'>;

/** The maximum number of waiting migrations per member, and of stored reports. */
const MAX_WAITING = 256;
/** The maximum number of targets that are tried for `best`. */
const MAX_TRIES = 3;
/** How long a job is assumed to stay unmovable after a dump has shown that. Checking again costs a whole dump. */
const PIN_MS = 600_000;
/** The suffix of the `job.moved` event for each of the balancer's reasons. */
const REASON_SUFFIX = {
  load: ' for load',
  memory: ' for memory',
  leave: ' for leaving',
  files: ' for its files',
} as const;

/** Why the balancer wants a migration. It has reserved no capacity for a process that it has just captured. */
type Automatic = Pick<OffloadRequest, 'why' | 'reservationId'>;

/** The target of a migration. `given` is the balancer's request if the migration is automatic. */
export type Destination = 'best' | { readonly member: string; readonly given?: Automatic };

export class Mover {
  readonly #home: Deps;
  readonly #slots = new Map<string, FairSemaphore>();
  readonly locks: JobLocks;
  /** The reports of the latest migrations, oldest first. */
  readonly reports: MoveReport[] = [];

  constructor(home: Deps) {
    this.#home = home;
    this.locks = new JobLocks(home);
  }

  /**
   * Migrates a job to the given member or to the best other one, and resolves when it runs there.
   * @throws PlumpError PLUMP_REFUSED with the reason why it stays, or PLUMP_BUSY if it is already migrating
   */
  async move(job: Job, to: Destination): Promise<MoveReport> {
    checkRunning(job);
    const lock = this.locks.of(job);
    if (!lock.isFreeFor(job, 'other')) throw alreadyMoving(job);
    return await lock.hold(job, 'other', () => this.#moveNow(job, to));
  }

  /**
   * Moves a job for `plumpos migrate`. A user cannot foresee an automatic migration, so the request waits for it. If
   * that migration takes the job where the user wants it, its report is the answer.
   * @throws PlumpError as {@link move} does, but PLUMP_BUSY only for a start that hangs or during another request
   */
  async moveOnRequest(job: Job, to: Destination): Promise<MoveReport> {
    const lock = this.locks.of(job);
    await lock.untilStarted(job);
    checkRunning(job);
    if (lock.isRequested) throw alreadyMoving(job);
    const lastReport = () => this.reports.findLast(({ id }) => id === job.id);
    const before = lastReport();
    return await lock.hold(job, 'request', async () => {
      checkRunning(job);
      const report = lastReport();
      if (report !== undefined && report !== before && (to === 'best' || to.member === job.host)) return report;
      return await this.#moveNow(job, to);
    });
  }

  async #moveNow(job: Job, to: Destination): Promise<MoveReport> {
    const targets = await this.#targets(job, to);
    if (to === 'best' || to.given === undefined) return await this.#tryTargets(job, targets);
    // The balancer's reservation expires within seconds, so it cannot wait for other migrations.
    if (
      to.given.reservationId !== undefined &&
      this.#slotsFor(job.host, to.member).some((semaphore) => semaphore.isFull())
    )
      throw new PlumpError('PLUMP_BUSY', 'too many migrations are in progress');
    return await this.#tryTargets(job, targets, to.given);
  }

  /**
   * Like {@link move}, but first waits for a start or migration that is in progress. `where` is called after that, and
   * returns undefined if the job should stay where it then is.
   */
  moveAfter(job: Job, where: () => Destination | undefined): Promise<void> {
    return this.locks.of(job).hold(job, 'other', async () => {
      const to = hasEnded(job) ? undefined : where();
      if (to !== undefined) await this.#moveNow(job, to);
    });
  }

  /** Runs `work` after any migration of the job that is in progress, and lets none begin until it has finished. */
  async withoutMoves<T>(job: Job, work: (isUrgent: () => boolean) => Promise<T>): Promise<T> {
    const lock = this.locks.of(job);
    await lock.untilStarted(job);
    checkRunning(job);
    return await lock.hold(job, 'other', () => (checkRunning(job), work(() => lock.isUrgent)));
  }

  /** Takes a job off a host that expels it or shuts down: to the best member, or else home. */
  async takeAway(job: Job, host: string): Promise<void> {
    const away = (to: Destination) => this.moveAfter(job, () => (job.host === host ? to : undefined));
    await this.urgently(job, () => away('best').catch(() => away({ member: this.#home.self })));
  }

  /** Cuts short any pre-copy of the job while `work` runs. */
  async urgently(job: Job, work: () => Promise<void>): Promise<void> {
    const lock = this.locks.of(job);
    lock.isUrgent = true;
    await work().finally(() => (lock.isUrgent = false));
  }

  /** Lists a job on its source until the event of its migration has been published. */
  listed(job: Job, view: JobView): JobView {
    const from = this.locks.migrationOf(job)?.from ?? job.host;
    if (from === job.host || view.state === 'lost' || view.state === 'ended') return view;
    const { self, liveness } = this.#home;
    return { ...view, state: 'moving', host: liveness.name(from), atHome: from === self, moves: view.moves - 1 };
  }

  /** Returns how far the job's migration has come. It has no step while none is under way. */
  async progress(job: Job): Promise<MoveProgress> {
    const steps = this.locks.migrationOf(job)?.steps;
    const move = moveOf(job);
    if (steps === undefined || move === undefined) return {};
    const { current: step, done } = steps;
    const round = done.filter(({ name }) => name === 'precopy').length + 1;
    const to = this.#home.liveness.name(move.to);
    const views = step === 'precopy' || step === 'dump' ? await this.#home.host(job.host).list() : [];
    return { to, step, ...(step === 'precopy' && { round }), ...currentCopyIn(views, job)?.transfer };
  }

  /** The reasons why the job cannot migrate to any member. The list is empty if it can. */
  async #cantmove(job: Job, all: readonly Candidate[]): Promise<Obstacle[]> {
    const here = all.find(({ overlay }) => overlay === job.host);
    const immobile = criuObstacles(here);
    const pin = this.temporaryPin(job);
    return [...job.pinned, ...immobile, ...(pin === undefined ? [] : [pin]), ...(await this.held(job))];
  }

  temporaryPin(job: Job): Obstacle | undefined {
    const { pin } = this.locks.of(job);
    return pin !== undefined && pin.untilMs > this.#home.clock.now() ? pin.found : undefined;
  }

  /** Asks the host which of the job's resources prevent a migration. */
  held(job: Job): Promise<readonly Obstacle[]> {
    return this.#home.host(job.host).cantmove(currentRef(this.#home.self, job));
  }

  /** The reasons why the job cannot migrate at all, and why it cannot migrate to each other member. */
  async why(job: Job): Promise<WhyView> {
    const all = await this.#home.places();
    const reasons = await this.#cantmove(job, all);
    const others = all.filter(({ overlay }) => overlay !== job.host);
    const need = { ...(await needOfMove(this.#home, job, reasons.length > 0 ? [] : others)), cores: job.spec.cores };
    const members = others.map((candidate) => ({
      name: candidate.name,
      obstacles: this.#obstaclesAt(job, candidate, need),
    }));
    const waits = this.#home.notes?.waitOf(job);
    return { ...whyView(reasons, members), ...(waits !== undefined && { waits }) };
  }

  /** A job may always return home, whatever its mask says. */
  #obstaclesAt(job: Job, candidate: Candidate, need: Need): Obstacle[] {
    const masked = candidate.self ? undefined : moveObstacle(this.#home, job, candidate.overlay);
    return [...(masked === undefined ? [] : [masked]), ...placementObstacles(candidate, need)];
  }

  async #targets(job: Job, to: Destination): Promise<Candidate[]> {
    const { places, random, liveness } = this.#home;
    const lock = this.locks.of(job);
    const all = await (lock.isRequested && to !== 'best'
      ? placesWithRequested(this.#home, job, ({ overlay }) => overlay === to.member && !lock.isUrgent)
      : places());
    const reasons = await this.#cantmove(job, all);
    if (reasons.length > 0) throw new Refusal(reasons);
    // A job that is rescued or evicted may go to a member with fewer CPUs than it reserves.
    const cores = lock.isRequested && !lock.isUrgent ? job.spec.cores : undefined;
    if (to === 'best') {
      const allowed = all.filter(({ overlay }) => overlay !== job.host && mayBeOn(this.#home, job, overlay));
      const others = allowed.filter((candidate) => barOn(candidate, job.batchBars) === undefined);
      const need = { ...(await needOfMove(this.#home, job, others)), cores };
      const best = bestCandidates(others, need, random).slice(0, MAX_TRIES);
      if (best.length > 0) return best;
      const obstacles = allowed.flatMap((candidate) => this.#obstaclesAt(job, candidate, need));
      throw noTarget([...obstacles, ...unlikeCpuObstacles(this.#home, job)]);
    }
    const name = liveness.name(to.member);
    if (to.member === job.host) throw new PlumpError('PLUMP_REFUSED', `it is on ${name} already`);
    const candidate = all.find(({ overlay }) => overlay === to.member);
    if (candidate === undefined) throw new Refusal([obstacle('silent', { node: name })]);
    const need = { ...(await needOfMove(this.#home, job, [candidate])), cores };
    const obstacles = this.#obstaclesAt(job, candidate, need);
    if (obstacles.length > 0) throw new Refusal(obstacles);
    return [candidate];
  }

  async #tryTargets(job: Job, targets: readonly Candidate[], given?: Automatic): Promise<MoveReport> {
    const errors: unknown[] = [];
    for (const target of targets) {
      try {
        return await this.#moveWithSlots(job, target.overlay, given);
      } catch (error) {
        errors.push(error);
        const found = obstaclesOf(error).find(({ kind }) => kind === 'unmounted-disk');
        if (found !== undefined) this.locks.of(job).pin = { found, untilMs: this.#home.clock.now() + PIN_MS };
        if (hasEnded(job) || job.host === target.overlay || this.temporaryPin(job) !== undefined) break;
      }
    }
    const { event, liveness } = this.#home;
    const text = `job ${job.deputy.pid} stays on ${liveness.name(job.host)}: ${messageOf(errors[0])}`;
    event('job.stays', text, { pid: job.deputy.pid });
    throw errors[0];
  }

  /** Takes a migration slot for both members and migrates. Slots are taken in sorted order to prevent deadlock. */
  async #moveWithSlots(job: Job, to: string, given?: Automatic): Promise<MoveReport> {
    const semaphores = this.#slotsFor(job.host, to);
    const entered: FairSemaphore[] = [];
    const lock = this.locks.of(job);
    try {
      for (const semaphore of semaphores) {
        await semaphore.enter(this.#home.stop, () => {});
        entered.push(semaphore);
      }
      // Wait for pending signals to be delivered, so that none reaches both copies.
      await lock.untilSignalled(job);
      checkRunning(job);
      const steps = new Steps(this.#home.clock);
      lock.migration = { steps, from: job.host };
      const isUrgent = () => lock.isUrgent || (given !== undefined && isUrgentReason(given.why));
      const report = await moveJob(this.#home, job, to, { steps, reservationId: given?.reservationId, isUrgent });
      // The event's observers must see the job on its target.
      lock.migration = undefined;
      this.reports.push(report);
      if (this.reports.length > MAX_WAITING) this.reports.shift();
      const text = `job ${report.pid} moved from ${report.from} to ${report.to}`;
      const why = given && REASON_SUFFIX[given.why];
      this.#home.event('job.moved', `${text}${why ?? ''}`, { ...report, ...(given ? { why: given.why } : {}) });
      return report;
    } finally {
      lock.migration = undefined;
      for (const semaphore of entered) semaphore.leave();
    }
  }

  #slotsFor(from: string, to: string): FairSemaphore[] {
    return [...new Set([from, to])].toSorted().map((member) => this.#slotsOf(member));
  }

  #slotsOf(member: string): FairSemaphore {
    let semaphore = this.#slots.get(member);
    if (semaphore === undefined) {
      semaphore = new FairSemaphore(
        () => this.#home.settings().movesPerMember,
        () => MAX_WAITING,
      );
      this.#slots.set(member, semaphore);
    }
    return semaphore;
  }
}

function alreadyMoving(job: Job): PlumpError {
  return new PlumpError('PLUMP_BUSY', `job ${job.deputy.pid} is already migrating`);
}

function checkRunning(job: Job): void {
  if (hasEnded(job)) throw new PlumpError('PLUMP_REFUSED', `job ${job.deputy.pid} has ended`);
  if (isStarting(job)) throw new PlumpError('PLUMP_BUSY', `job ${job.deputy.pid} is still starting`);
}
