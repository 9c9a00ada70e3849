// Keeps one member free of other jobs until it has the memory and the CPUs for a large job, which they would otherwise
// pass for ever.
import type { Handle } from '../../../../common/model/member/load-message.ts';
import type { QueueTarget } from './queue-targets.ts';
import type { BalanceSettings } from '../settings.ts';
import { freeSlotsIn } from './slot-count.ts';
import type { WaitingJob } from './waiting-jobs.ts';

/** A job with `--cores` waits for its first member for this multiple of `stallMs`. */
const FIRST_PATIENCE = 4;

/** The member that is held for one job. */
export class MemberHold {
  readonly job: WaitingJob;
  /** Undefined once no member is left to try. */
  member: Handle | undefined;
  readonly #maxIdleMs: number;
  readonly #tried = new Set<Handle>();
  #patienceMs: number;
  #heldAtMs = 0;
  #busyAtMs = 0;

  constructor(job: WaitingJob, { standingMs, stallMs }: Pick<BalanceSettings, 'standingMs' | 'stallMs'>) {
    this.job = job;
    this.#maxIdleMs = standingMs;
    this.#patienceMs = job.cores === undefined ? Number.POSITIVE_INFINITY : FIRST_PATIENCE * stallMs;
  }

  /**
   * A member that stays idle and still lacks the memory is left for the next. So is one whose CPUs do not become free,
   * because its jobs may never end. The next one then gets twice as long, in case all jobs are merely long.
   */
  update(members: readonly QueueTarget[], now: number): void {
    const allowed = members.filter(({ member }) => this.job.mayBeOn(member));
    const held = allowed.find(({ member }) => member === this.member);
    if (held !== undefined && !isIdle(held)) this.#busyAtMs = now;
    const isUseful = held !== undefined && now - this.#busyAtMs < this.#maxIdleMs;
    if (isUseful && now - this.#heldAtMs < this.#patienceMs) return;
    const busy = allowed.filter((target) => !isIdle(target));
    if (isUseful) this.#patienceMs *= 2;
    if (isUseful && busy.every(({ member }) => this.#tried.has(member))) this.#tried.clear();
    const untried = busy.filter(({ member }) => !this.#tried.has(member));
    this.member = untried.toSorted(
      (a, b) => this.#cpusLacking(a) - this.#cpusLacking(b) || b.freeMB - a.freeMB,
    )[0]?.member;
    this.#busyAtMs = this.#heldAtMs = now;
    if (this.member !== undefined) this.#tried.add(this.member);
  }

  #cpusLacking({ demand }: QueueTarget): number {
    const { cores } = this.job;
    return cores === undefined ? 0 : Math.max(0, (cores === 'all' ? demand.cpus : cores) - freeSlotsIn(demand));
  }
}

/** None of its CPUs is in use, so no job there is about to end. */
function isIdle({ demand }: QueueTarget): boolean {
  return freeSlotsIn(demand) >= demand.cpus;
}
