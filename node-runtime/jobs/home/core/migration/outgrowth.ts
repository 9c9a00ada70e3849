// Moves a job that has outgrown its host to the member with the most free memory.
import { withoutControls } from '../../../../common/base/controls.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { Refusal, summaryOf } from '../../../../common/model/obstacles/refusal.ts';
import { type Job, SIGKILL_STATUS } from '../../../job/core/job.ts';
import { endOf, hasEnded } from '../../../job/core/job-state.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';
import { type Candidate, placementObstacles } from '../start/placement.ts';
import { needOfMove, type NeedDeps } from './move-need.ts';
import type { Mover } from './mover.ts';
import { objection, type OffloadDeps } from './offload.ts';

type Deps = OffloadDeps & NeedDeps & Uses<'places'>;

const MAX_TRIES = 3;
/** The deputy reads lines of up to 1024 bytes. */
const MAX_REASON_LENGTH = 300;

/** The load of the targets is ignored: the job would be killed where it is, and the balancer can even things out later. */
export class Outgrowth implements JobHook {
  readonly #home: Deps;
  readonly #mover: Mover;
  /** Why each job could not leave its current host. */
  readonly #refusals = new WeakMap<Job, { readonly host: string; readonly reason: string }>();

  constructor(home: Deps, mover: Mover) {
    this.#home = home;
    this.#mover = mover;
  }

  /**
   * Resolves when the job has left its host, which holds it until then.
   * @param memoryBytes its size now. The host's last report may be far behind.
   * @throws PlumpError PLUMP_REFUSED with the reason why it stays
   */
  async findRoom(job: Job, memoryBytes: number): Promise<void> {
    const { host } = job;
    try {
      await this.#mover.urgently(job, () => this.#move(job, host, memoryBytes));
    } catch (error) {
      const reason = withoutControls(messageOf(error)).slice(0, MAX_REASON_LENGTH);
      if (this.#refusals.get(job)?.host !== host && !hasEnded(job)) {
        const [pid, name] = [job.deputy.pid, this.#home.liveness.name(host)];
        this.#home.event('job.stays', `job ${pid} outgrows ${name} and cannot move: ${reason}`, { pid });
      }
      this.#refusals.set(job, { host, reason });
      throw new PlumpError('PLUMP_REFUSED', reason, { cause: error });
    }
  }

  endNote(job: Job): string | undefined {
    const refusal = this.#refusals.get(job);
    const isKilledThere = refusal?.host === job.host && endOf(job)?.status === SIGKILL_STATUS;
    return isKilledThere ? `it could not move: ${refusal.reason}` : undefined;
  }

  async #move(job: Job, host: string, memoryBytes: number): Promise<void> {
    const errors: unknown[] = [];
    // A start or migration that is in progress ends first, and may take the job away.
    await this.#mover.moveAfter(job, () => undefined);
    if (job.host !== host) return;
    for (const { overlay } of await this.#targets(job, memoryBytes)) {
      try {
        const to = { member: overlay, given: { why: 'memory' } } as const;
        return await this.#mover.moveAfter(job, () => (job.host === host ? to : undefined));
      } catch (error) {
        errors.push(error);
      }
    }
    throw errors[0];
  }

  /** Returns at least one member, best first. @throws PlumpError PLUMP_REFUSED if there is none */
  async #targets(job: Job, memoryBytes: number): Promise<Candidate[]> {
    const home = this.#home;
    const others = (await home.places())
      .filter(({ overlay }) => overlay !== job.host)
      .toSorted((a, b) => b.freeBytes - a.freeBytes);
    const objections = others.map(({ overlay }) => objection(home, job, { to: overlay, why: 'memory' }));
    const allowed = others.filter((_, index) => objections[index] === undefined);
    if (allowed.length === 0) throw new PlumpError('PLUMP_REFUSED', objections[0] ?? 'no other member answers');
    const need = await needOfMove(home, job, allowed, memoryBytes);
    const fitting = allowed.filter((candidate) => placementObstacles(candidate, need).length === 0);
    if (fitting.length > 0) return fitting.slice(0, MAX_TRIES);
    const obstacles = allowed.slice(0, MAX_TRIES).flatMap((candidate) => placementObstacles(candidate, need));
    throw new Refusal(obstacles, { message: summaryOf(obstacles) });
  }
}
