import { messageOf } from '../../../base/errors.ts';
import type { GuestView } from '../../../model/guest.ts';
import { FairShare } from '../../../job/core/fair-share.ts';
import type { HomeContext } from '../home-context.ts';
import type { Job } from '../../../job/core/job.ts';
import { mayBeOn } from '../constraints.ts';
import type { Mover } from './mover.ts';

/** How long it is known where jobs move (ms). */
const MOVES_MS = 100;

/** Who lets jobs starve again so soon after one was taken from it loses all of them (ms). */
const WARNED_MS = 120_000;

/**
 * Home takes back what starves elsewhere, and believes the host no more that let it. One job first, and the others when they starve on
 * after that: what held a host up may be over by then, and the moves of all its jobs would hold it up for longer.
 */
export class Starvation {
  readonly #home: HomeContext;
  readonly #mover: Mover;
  readonly #shares = new FairShare();
  /** Hosts from which the first job is being taken. */
  readonly #first = new Set<string>();
  /** Hosts from which one was taken, and when. */
  readonly #warnedMs = new Map<string, number>();
  /** Members to or from which jobs of ours move, and when that was looked at. */
  #moving: ReadonlySet<string | undefined> = new Set();
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(home: HomeContext, mover: Mover) {
    this.#home = home;
    this.#mover = mover;
  }

  /** What its host told of a job. */
  saw(job: Job, view: GuestView): void {
    const { balance, clock, self } = this.#home;
    // A nice one waits because it is to.
    if (balance === undefined || job.host === self || job.spec.nice > 0) return;
    const said = this.#isMoving(job.host) ? undefined : balance.shareAt(job.host);
    const most = job.spec.limits.cpuPercent;
    const share = said === undefined || most === undefined ? said : Math.min(said, most / 100);
    const life = `${job.host} ${job.generation}`;
    if (this.#shares.saw(job.id, life, clock.now(), view, share) && !this.#first.has(job.host))
      void this.#takeBack(job);
  }

  forget(job: Job): void {
    this.#shares.forget(job.id);
  }

  /** Jobs of ours come or go there: its CPU works for that too. */
  #isMoving(member: string): boolean {
    const now = this.#home.clock.now();
    // A host tells of all its jobs at once.
    if (now - this.#lookedMs > MOVES_MS) {
      const moving = this.#home.table.live().filter(({ move }) => move !== undefined);
      this.#moving = new Set(moving.flatMap(({ host, move }) => [host, move?.to]));
      this.#lookedMs = now;
    }
    return this.#moving.has(member);
  }

  async #takeBack(job: Job): Promise<void> {
    const { balance, clock, event, contacts, self, settings } = this.#home;
    const { host, pinned, deputy } = job;
    const name = contacts.name(host);
    const text = `${name} reports free CPU time, but job ${deputy.pid} is starving there`;
    event('job.starved', text, { pid: deputy.pid, host: name });
    // Several jobs there, or one that cannot leave at once, are one and the same lie.
    if (balance?.allows(host) === true) balance.starved(host);
    if (settings().stay || pinned.length > 0 || !mayBeOn(this.#home, job, self)) return;
    const isFirst = !this.#isWarned(host);
    if (isFirst) this.#first.add(host);
    try {
      await this.#mover.moveAfter(job, () => (job.host === host ? { member: self } : undefined));
    } catch (error) {
      event('job.trouble', messageOf(error));
    }
    if (isFirst) this.#first.delete(host);
    this.#warnedMs.set(host, clock.now());
  }

  #isWarned(host: string): boolean {
    const now = this.#home.clock.now();
    for (const [one, atMs] of this.#warnedMs) if (now - atMs > WARNED_MS) this.#warnedMs.delete(one);
    return this.#warnedMs.has(host);
  }
}
