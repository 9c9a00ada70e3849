// Learns from finished migrations: their cost, which jobs get a cooldown, and whether a failure is the target's fault.
import type { Clock } from '../../common/base/clock.ts';
import type { MoveCost } from './core/offload/move-cost.ts';
import { type Cooldown, JobCooldowns } from './core/offload/job-cooldowns.ts';
import {
  type GuestRef,
  isUrgentReason,
  type OffloadRequest,
  type OffloadResult,
} from '../../common/model/job/guest.ts';
import type { Handle } from '../../common/model/member/load-message.ts';
import { MoveCosts } from './move-costs.ts';

/** The migration history of one member. */
export class PastMoves {
  readonly #clock: Clock;
  readonly #costs: MoveCosts;
  readonly #cooldowns = new JobCooldowns();
  /** By target: the last job whose migration there was aborted, if none has succeeded since. */
  readonly #aborted = new Map<string, string>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#costs = new MoveCosts(clock);
  }

  /** @param speed the speed of this member's CPUs; 10 000 is the reference */
  costAt(speed: number): MoveCost {
    return this.#costs.at(speed);
  }

  cooldownOf(ref: GuestRef): Cooldown {
    return this.#cooldowns.of(jobKey(ref), this.#clock.now());
  }

  succeeded(ref: GuestRef, { to }: OffloadRequest, seconds: number, memoryMB: number, stillMs?: number): void {
    this.#costs.record(seconds, memoryMB, stillMs === undefined ? seconds : stillMs / 1000);
    this.#cooldowns.forget(jobKey(ref));
    this.#aborted.delete(to);
  }

  /** Records a migration that did not happen. Returns `failed` only if the target is to blame. */
  failed(
    ref: GuestRef,
    { to, why }: OffloadRequest,
    outcome: OffloadResult['outcome'],
    target?: Handle,
  ): OffloadResult['outcome'] {
    const job = jobKey(ref);
    const urgent = isUrgentReason(why);
    const judged = this.#judge(job, to, outcome);
    if (judged === 'busy') this.#cooldowns.postponed(job, this.#clock.now(), { urgent, not: target });
    else this.#cooldowns.refused(job, this.#clock.now(), urgent);
    return judged;
  }

  /** A job that failed before is not the target's fault, but aborts of two different jobs in a row are. */
  #judge(job: string, target: string, outcome: OffloadResult['outcome']): OffloadResult['outcome'] {
    if (outcome !== 'failed' && outcome !== 'aborted') return outcome;
    if (this.#cooldowns.hasFailedBefore(job)) return 'stays';
    if (outcome === 'failed') return outcome;
    const last = this.#aborted.get(target);
    this.#aborted.set(target, job);
    return last === undefined || last === job ? 'stays' : 'failed';
  }
}

/** Identifies a job across its generations. */
function jobKey({ home, id }: GuestRef): string {
  return `${home} ${id}`;
}
