// Brings jobs home from a host that gives them far less CPU time than its load report promises.
import { messageOf } from '../../../../common/base/errors.ts';
import type { GuestView } from '../../../../common/model/job/guest.ts';
import { FairShare } from '../../../job/core/fair-share.ts';
import type { Uses } from '../home-parts.ts';
import { type Job, moveOf } from '../../../job/core/job.ts';
import { mayBeOn } from '../start/constraints.ts';
import type { Mover } from './mover.ts';
import type { JobHook } from '../hooks.ts';

type Deps = Uses<'self' | 'clock' | 'event' | 'members' | 'settings' | 'balance' | 'table' | 'liveness'>;

/** How long the set of members with migrations in progress is cached. */
const MOVING_CACHE_MS = 100;

/** If a host starves jobs again within this time after one was taken back, all of them are taken back. */
const PROBATION_MS = 120_000;

/**
 * Takes back one starving job first, and the others only if they still starve afterwards. The problem may be over
 * by then, and migrating all of its jobs would prolong it. The balancer is told to avoid the host.
 */
export class Starvation implements JobHook {
  readonly #home: Deps;
  readonly #mover: Mover;
  readonly #shares = new FairShare();
  /** Hosts from which the first job is being taken back. */
  readonly #first = new Set<string>();
  /** When a job was last taken back from each host. */
  readonly #takenBackAtMs = new Map<string, number>();
  /** The sources and targets of this home's current migrations. */
  #moving: ReadonlySet<string | undefined> = new Set();
  #lastShare: { readonly member: string; readonly atMs: number; readonly share: number | undefined } | undefined;
  #movingAtMs = Number.NEGATIVE_INFINITY;

  constructor(home: Deps, mover: Mover) {
    this.#home = home;
    this.#mover = mover;
  }

  reported(job: Job, view: GuestView): void {
    const { balance, clock, self } = this.#home;
    // A job with a positive nice value is expected to wait.
    if (balance === undefined || job.host === self || job.spec.nice > 0 || view.hold !== undefined) return;
    const promised = this.#isMoving(job.host) ? undefined : this.#shareAt(job.host);
    const cpuLimit = Math.min(job.spec.limits.cpuPercent ?? 100, view.cpuShare ?? 100);
    const share = promised === undefined ? undefined : Math.min(promised, cpuLimit / 100);
    const copy = `${job.host} ${job.generation}`;
    if (this.#shares.saw(job.id, copy, clock.now(), view, share) && !this.#first.has(job.host))
      void this.#takeBack(job);
  }

  ended(job: Job): void {
    this.#shares.forget(job.id);
  }

  /** A host reports all of its jobs at once, and one answer serves them all. */
  #shareAt(member: string): number | undefined {
    const { balance, clock } = this.#home;
    const atMs = clock.now();
    if (this.#lastShare?.member !== member || atMs - this.#lastShare.atMs > MOVING_CACHE_MS)
      this.#lastShare = { member, atMs, share: balance?.shareAt(member) };
    return this.#lastShare.share;
  }

  /** Whether the member takes part in one of this home's migrations, which also uses its CPU. */
  #isMoving(member: string): boolean {
    const now = this.#home.clock.now();
    // A host reports all of its jobs at once, so cache the set instead of rebuilding it for each job.
    if (now - this.#movingAtMs > MOVING_CACHE_MS) {
      const moving = this.#home.table.live().filter((job) => moveOf(job) !== undefined);
      this.#moving = new Set(moving.flatMap((job) => [job.host, moveOf(job)?.to]));
      this.#movingAtMs = now;
    }
    return this.#moving.has(member);
  }

  async #takeBack(job: Job): Promise<void> {
    const { balance, clock, event, liveness, self, settings } = this.#home;
    const { host, pinned, deputy } = job;
    const name = liveness.name(host);
    const text = `${name} reports free CPU time, but job ${deputy.pid} is starving there`;
    event('job.starved', text, { pid: deputy.pid, host: name });
    // Penalise the host only once, even if several jobs starve there or one cannot leave immediately.
    if (balance?.allows(host) === true) balance.starved(host);
    if (settings().stay || pinned.length > 0 || !mayBeOn(this.#home, job, self)) return;
    const isFirst = !this.#isOnProbation(host);
    if (isFirst) this.#first.add(host);
    try {
      await this.#mover.moveAfter(job, () => (job.host === host ? { member: self } : undefined));
    } catch (error) {
      event('job.trouble', messageOf(error));
    }
    if (isFirst) this.#first.delete(host);
    this.#takenBackAtMs.set(host, clock.now());
  }

  #isOnProbation(host: string): boolean {
    const now = this.#home.clock.now();
    for (const [member, atMs] of this.#takenBackAtMs) if (now - atMs > PROBATION_MS) this.#takenBackAtMs.delete(member);
    return this.#takenBackAtMs.has(host);
  }
}
