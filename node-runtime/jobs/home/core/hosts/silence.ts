// Decides when home gives up the jobs on a silent host. See docs/internals/lost-members.md.
import { durationText } from '../../../../common/base/duration.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import { userKey } from '../../../../common/model/job/job-spec.ts';
import type { JobHook } from '../hooks.ts';
import type { Uses } from '../home-parts.ts';
import { canRecoverAtHome } from '../checkpoints/home-recovery.ts';
import { hasEnded, isOwnedByHost, isStarting } from '../../../job/core/job-state.ts';
import type { Job } from '../../../job/core/job.ts';

type Deps = Uses<'self' | 'clock' | 'event' | 'members' | 'places' | 'kernel' | 'checkpoints'> &
  Uses<'table' | 'liveness' | 'networks' | 'notices' | 'ending'>;

/** How long a home that has returned may need to be found again. It announces itself more rarely in a large cluster. */
const REJOIN = { baseMs: 60_000, perMemberMs: 1000 } as const;
/** A longer gap between two rounds on the wall clock means that home has slept. */
const SLEPT_MS = 20_000;
/** A shorter absence is not worth a message. */
const NOTICE_AFTER_MS = 10_000;
const REVIEW_INTERVAL_MS = 6000;

/** Home counts no silence against a host while it sleeps, or has itself lost the network on which it reached that. */
export class Silence implements JobHook {
  readonly #home: Deps;
  /** When home was last away from each job's host. */
  readonly #awayAt = new WeakMap<Job, number>();
  /** Since when another process has waited for a lock of the job's user on its host. */
  readonly #awaitedSince = new WeakMap<Job, number>();
  #lastRoundWall = Number.POSITIVE_INFINITY;
  #nextReviewAt = Number.NEGATIVE_INFINITY;

  constructor(home: Deps) {
    this.#home = home;
  }

  reported(job: Job): void {
    this.#awaitedSince.delete(job);
  }

  round(): void {
    const { clock, table, liveness, networks } = this.#home;
    const hasSlept = clock.wall() - this.#lastRoundWall > SLEPT_MS;
    this.#lastRoundWall = clock.wall();
    const waiting: Job[] = [];
    for (const [host, jobs] of Map.groupBy(table.live().filter(isOwnedByHost), (job) => job.host)) {
      const isAway = networks?.isAwayFrom(host, liveness.members()) === true;
      for (const job of jobs) {
        if (isAway || hasSlept) this.#awayAt.set(job, clock.now());
        const loss = isAway ? this.#lossWhileAway(job) : this.#lossByHost(job);
        if (loss !== undefined) this.#lose(job, loss);
        else if (isAway && !liveness.answers(host)) waiting.push(job);
      }
    }
    for (const job of waiting) this.#announce(job);
    if (waiting.length > 0 && clock.now() >= this.#nextReviewAt) void this.#review(waiting);
  }

  #lossByHost(job: Job): string | undefined {
    const { clock, liveness } = this.#home;
    const { lostTtlMs, hasOwnLostTtl } = job.options;
    const silentMs = liveness.unresponsiveMs(job.host);
    if (silentMs < lostTtlMs) return undefined;
    const backMs = clock.now() - (this.#awayAt.get(job) ?? Number.NEGATIVE_INFINITY);
    const rejoinMs = REJOIN.baseMs + REJOIN.perMemberMs * liveness.members().length;
    if (hasOwnLostTtl !== true && backMs < Math.max(lostTtlMs, rejoinMs)) return undefined;
    const text = `its host ${liveness.name(job.host)} has been silent for ${Math.round(silentMs / 1000)} s`;
    return backMs < silentMs ? `${text}, and may have been switched off while its home was away` : text;
  }

  #lossWhileAway(job: Job): string | undefined {
    if (!this.#isOverdue(job)) return undefined;
    if (job.options.hasOwnLostTtl === true) return `${this.#awayText(job)} (--lost-ttl)`;
    const isOrphaned = this.#home.liveness.unresponsiveMs(job.host) >= job.spec.orphanMs;
    return isOrphaned ? `${this.#awayText(job)} (orphan-ttl)` : undefined;
  }

  /** The jobs of a batch get one text, which the batch prints once. */
  #announce(job: Job): void {
    const { liveness, notices } = this.#home;
    if (isStarting(job) || liveness.silentMs(job.host) < NOTICE_AFTER_MS) return;
    const { batch, hasOwnLostTtl, lostTtlMs } = job.options;
    const limit = durationText((hasOwnLostTtl === true ? lostTtlMs : job.spec.orphanMs) / 1000);
    const text =
      batch === undefined
        ? `${liveness.name(job.host)}, and waits up to ${limit} for the job; 'plumpos forget ${job.deputy.pid}' gives it up`
        : `some hosts, and waits up to ${limit} for the jobs there; 'plumpos forget PID' gives one up`;
    notices.warn(job, 'away', `this PC has lost the network of ${text}`);
  }

  /** Gives up the jobs whose wait would hold up other work. A user's jobs on one host are judged together. */
  async #review(waiting: readonly Job[]): Promise<void> {
    const { clock, event } = this.#home;
    this.#nextReviewAt = Number.POSITIVE_INFINITY;
    try {
      const groups = Map.groupBy(waiting, ({ host, spec }) => userKey(host, spec.user));
      await this.#freeLocks(groups);
      for (const jobs of groups.values()) {
        const isOverdue = () => jobs.every((job) => this.#isOverdue(job));
        if (isOverdue() && (await canRecoverAtHome(this.#home, jobs)) && isOverdue())
          for (const job of jobs) this.#lose(job, this.#awayText(job));
      }
    } catch (error) {
      event('job.trouble', messageOf(error));
    }
    this.#nextReviewAt = clock.now() + REVIEW_INTERVAL_MS;
  }

  async #freeLocks(groups: ReadonlyMap<string, readonly Job[]>): Promise<void> {
    const { clock, kernel, liveness } = this.#home;
    const awaited = await kernel.awaitedLocks((member) => !liveness.answers(member));
    for (const [key, jobs] of groups)
      for (const job of jobs) {
        const since = this.#awaitedSince.get(job) ?? clock.now();
        if (!awaited.has(key)) this.#awaitedSince.delete(job);
        else if (clock.now() - since < job.options.lostTtlMs) this.#awaitedSince.set(job, since);
        else this.#lose(job, `${this.#awayText(job)}, and another process waits for a lock that is held there`);
      }
  }

  #isOverdue(job: Job): boolean {
    return !hasEnded(job) && this.#home.liveness.unresponsiveMs(job.host) >= job.options.lostTtlMs;
  }

  #awayText({ host }: Job): string {
    const { liveness } = this.#home;
    const time = durationText(liveness.unresponsiveMs(host) / 1000);
    return `its home has been without the network of ${liveness.name(host)} for ${time}`;
  }

  #lose(job: Job, text: string): void {
    const { ending, event } = this.#home;
    ending.lose(job, text).catch((error: unknown) => event('job.trouble', messageOf(error)));
  }
}
