// Exponential smoothing of a member's load and of each job's CPU use.
import { DECAY, type Decay } from '../../../../common/model/member/decay.ts';
import type { JobHint } from '../../../../common/model/job/job.ts';

/**
 * Smooths a member's load once a second as MOSIX does, with two estimates that each err on the safe side. The one that
 * makes jobs leave rises slowly (5/8 old, 3/8 new) and falls at once. The advertised one rises at once and falls slowly
 * (7/8 old, 1/8 new), so that a briefly idle member attracts no jobs.
 */
export class LoadMeter {
  /** The load that decides whether jobs leave; 100 is one CPU-bound process. */
  mean = 0;
  /** The advertised load. Only the simulator's MOSIX rule uses it. */
  advertised = 0;
  /** The load that the last two measurements both reached. Unlike a single peak, it counts in full. */
  sustained = 0;
  #previous = 0;

  /** @param work the CPU demand in the last second */
  update(work: number): void {
    this.sustained = Math.min(work, this.#previous);
    this.#previous = work;
    this.mean = work > this.mean ? (5 * this.mean + 3 * work) / 8 : work;
    this.advertised = work > this.advertised ? work : (7 * this.advertised + work) / 8;
  }
}

/** The fraction of the old value that remains after one second for a job without hints, as in MOSIX. */
const DEFAULT_RETENTION = 3 / 4;

function retentionPerSecond(parts: number, { intervalS }: Decay): number {
  return (parts / 1000) ** (1 / intervalS);
}

/**
 * Returns a job's smoothed CPU use after one more second; 100 is one CPU. `demand` is the time that all its tasks ran
 * or waited for a CPU. A `cpujob` counts as at least one CPU, an `iojob` as a quarter of its measured use, and a
 * `nodecay` job as its busiest second.
 */
export function decayedUse(old: number, demand: number, hints: readonly JobHint[], decay: Decay = DECAY): number {
  if (hints.includes('cpujob')) return Math.max(100, demand);
  const measured = hints.includes('iojob') ? demand / 4 : demand;
  if (hints.includes('nodecay')) return Math.max(old, measured);
  const slow = hints.includes('slowdecay') ? retentionPerSecond(decay.slow, decay) : DEFAULT_RETENTION;
  const retention = hints.includes('fastdecay') ? retentionPerSecond(decay.fast, decay) : slow;
  return retention * old + (1 - retention) * measured;
}
