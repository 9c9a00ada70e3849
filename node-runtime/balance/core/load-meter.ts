// Exponential smoothing of a member's load and of each job's CPU use.
import { DECAY, type Decay } from '../../model/decay.ts';
import type { JobHint } from '../../model/job.ts';

/**
 * Smooths a member's load once a second as MOSIX does, with two estimates that each err on the safe side. The one that
 * makes jobs leave rises slowly (5/8 old, 3/8 new) and falls at once. The advertised one rises at once and falls slowly
 * (7/8 old, 1/8 new), so that a briefly idle member attracts no jobs.
 */
export class LoadMeter {
  /** The load that decides whether jobs leave; 100 is one CPU-bound process. */
  mean = 0;
  /** The advertised load. Only the simulator's MOSIX rule uses it. */
  shown = 0;

  /** @param work the CPU demand in the last second */
  update(work: number): void {
    this.mean = work > this.mean ? (5 * this.mean + 3 * work) / 8 : work;
    this.shown = work > this.shown ? work : (7 * this.shown + work) / 8;
  }
}

/** The fraction of the old value that remains after one second for a job without hints, as in MOSIX. */
const KEPT = 3 / 4;

function keptIn1s(parts: number, { intervalS }: Decay): number {
  return (parts / 1000) ** (1 / intervalS);
}

/**
 * Returns a job's smoothed CPU use after one more second; 100 is one CPU. `wanted` is the time that all its tasks ran
 * or waited for a CPU. A `cpujob` counts as at least one CPU, an `iojob` as a quarter of its measured use, and a
 * `nodecay` job as its busiest second.
 */
export function decayedUse(old: number, wanted: number, hints: readonly JobHint[], decay: Decay = DECAY): number {
  if (hints.includes('cpujob')) return Math.max(100, wanted);
  const measured = hints.includes('iojob') ? wanted / 4 : wanted;
  if (hints.includes('nodecay')) return Math.max(old, measured);
  const slow = hints.includes('slowdecay') ? keptIn1s(decay.slow, decay) : KEPT;
  const kept = hints.includes('fastdecay') ? keptIn1s(decay.fast, decay) : slow;
  return kept * old + (1 - kept) * measured;
}
