// Keeps one member free of other jobs until it has the memory for a large job, which they would otherwise pass for ever.
import type { Handle } from '../../model/load-message.ts';
import type { WaitingJob } from './waiting-jobs.ts';

export interface HoldCandidate {
  readonly member: Handle;
  /** The memory that new jobs may use. */
  readonly freeMB: number;
  /** None of its CPUs is in use, so no job there is about to end. */
  readonly isIdle: boolean;
}

/** The member that is held for one job. A member that stays idle and still lacks the memory is left for the next. */
export class MemoryHold {
  readonly job: WaitingJob;
  /** Undefined once no member is left to try. */
  member: Handle | undefined;
  readonly #maxIdleMs: number;
  readonly #tried = new Set<Handle>();
  #busyAtMs = 0;

  constructor(job: WaitingJob, maxIdleMs: number) {
    this.job = job;
    this.#maxIdleMs = maxIdleMs;
  }

  update(members: readonly HoldCandidate[], now: number): void {
    const allowed = members.filter(({ member }) => this.job.mayBeOn(member));
    const held = allowed.find(({ member }) => member === this.member);
    if (held?.isIdle === false) this.#busyAtMs = now;
    if (held !== undefined && now - this.#busyAtMs < this.#maxIdleMs) return;
    const untried = allowed.filter(({ member, isIdle }) => !isIdle && !this.#tried.has(member));
    this.member = untried.toSorted((a, b) => b.freeMB - a.freeMB)[0]?.member;
    this.#busyAtMs = now;
    if (this.member !== undefined) this.#tried.add(this.member);
  }
}
