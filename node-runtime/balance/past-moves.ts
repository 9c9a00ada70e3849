import type { Clock } from '../base/clock.ts';
import type { MoveCost } from './core/move-cost.ts';
import { type Cooldown, JobCooldowns } from './core/job-cooldowns.ts';
import type { OffloadRequest, OffloadResult, GuestRef } from '../model/guest.ts';
import type { Handle } from '../model/load-message.ts';
import { MoveCosts } from './move-costs.ts';

/** What became of moves from here says what the next ones cost, which jobs are left alone, and whose fault it was. */
export class PastMoves {
  readonly #clock: Clock;
  readonly #costs: MoveCosts;
  readonly #rests = new JobCooldowns();
  /** By target: the job whose move there was given up last, where none has succeeded since. */
  readonly #aborted = new Map<string, string>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#costs = new MoveCosts(clock);
  }

  /** @param speed of this member's CPUs; 10 000 = the reference */
  costAt(speed: number): MoveCost {
    return this.#costs.at(speed);
  }

  restOf(ref: GuestRef): Cooldown {
    return this.#rests.of(nameOf(ref), this.#clock.now());
  }

  succeeded(ref: GuestRef, { to }: OffloadRequest, seconds: number, memoryMB: number): void {
    this.#costs.saw(seconds, memoryMB);
    this.#rests.forget(nameOf(ref));
    this.#aborted.delete(to);
  }

  /** @returns the outcome as it is to be judged: `failed` is the target's fault */
  cameToNothing(
    ref: GuestRef,
    { to, why }: OffloadRequest,
    outcome: OffloadResult['outcome'],
    target?: Handle,
  ): OffloadResult['outcome'] {
    const job = nameOf(ref);
    const urgent = why !== 'load';
    const judged = this.#judge(job, to, outcome);
    if (judged === 'busy') this.#rests.postponed(job, this.#clock.now(), { urgent, not: target });
    else this.#rests.refused(job, this.#clock.now(), urgent);
    return judged;
  }

  /** One job that comes to nothing everywhere is no target's fault; two in a row that do not get there are. */
  #judge(job: string, target: string, outcome: OffloadResult['outcome']): OffloadResult['outcome'] {
    if (outcome !== 'failed' && outcome !== 'aborted') return outcome;
    if (this.#rests.knows(job)) return 'stays';
    if (outcome === 'failed') return outcome;
    const last = this.#aborted.get(target);
    this.#aborted.set(target, job);
    return last === undefined || last === job ? 'stays' : 'failed';
  }
}

/** A job whatever its life. */
function nameOf({ home, id }: GuestRef): string {
  return `${home} ${id}`;
}
