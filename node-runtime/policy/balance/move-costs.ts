// Estimates the cost of a migration from the duration of this member's recent migrations.
import type { Clock } from '../../common/base/clock.ts';
import type { MoveCost } from './core/offload/move-cost.ts';
import { STANDARD_SPEED } from '../../common/model/cpu/speed.ts';

/** The initial estimate of the throughput of a wired LAN, with the repeats of a pre-copy, and its bounds (MB/s). */
const LINK_MBS = 50;
const MIN_MBS = 1;
const MAX_MBS = 1000;
/** The initial estimate of the fixed part of a migration, and its bounds (s). */
const INITIAL_S = 1;
/** The initial estimate is at least this many seconds of the reference CPU. */
const INITIAL_CPU_S = 0.15;
const MIN_S = 0.2;
const MAX_S = 30;
/** The minimum CPU cost in reference CPU seconds. Emulated PCs need half of this when idle and more when busy. */
const MIN_CPU_S = 1;
const RETENTION = 3 / 4;
/** Observations fade with this half-life. Otherwise a high estimate would prevent the migrations that correct it. */
const HALF_LIFE_MS = 600_000;

/** A moving average of the fixed time and the throughput of migrations. */
export class MoveCosts {
  readonly #clock: Clock;
  #fixedS = INITIAL_S;
  #secondsPerMB = 1 / LINK_MBS;
  #runningShare = 0;
  #observedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the cost on a member of this speed. During the fixed part, one CPU at either end is busy. */
  at(speed: number): MoveCost {
    const times = this.now;
    const weight = this.#weight();
    // Until migrations have been observed, a slow PC must not assume that they are as quick as on a fast one.
    const fixedS = times.fixedS + (1 - weight) * Math.max(0, (INITIAL_CPU_S * STANDARD_SPEED) / speed - INITIAL_S);
    const cpuS = Math.max(MIN_CPU_S, (times.fixedS * speed) / STANDARD_SPEED);
    return { ...times, fixedS, cpuS, runningShare: this.#runningShare };
  }

  get now(): Omit<MoveCost, 'cpuS'> {
    const weight = this.#weight();
    const secondsPerMB = weight * this.#secondsPerMB + (1 - weight) / LINK_MBS;
    return { fixedS: weight * this.#fixedS + (1 - weight) * INITIAL_S, linkMBs: 1 / secondsPerMB };
  }

  /**
   * Records a migration. Its deviation from the estimate is attributed to the part that was expected to dominate.
   * @param stillS the part of `seconds` in which the job stood still
   */
  record(seconds: number, memoryMB: number, stillS = seconds): void {
    const { fixedS, linkMBs } = this.now;
    this.#observedMs = this.#clock.now();
    this.#fixedS = fixedS;
    this.#secondsPerMB = 1 / linkMBs;
    const transferS = memoryMB / linkMBs;
    // For a large job that is the transfer, however fast the link has been so far.
    if (Math.max(transferS, memoryMB / LINK_MBS) > fixedS) {
      this.#secondsPerMB = mean(this.#secondsPerMB, (seconds - fixedS) / memoryMB, 1 / MAX_MBS, 1 / MIN_MBS);
      this.#runningShare = mean(this.#runningShare, (seconds - stillS) / Math.max(MIN_S, seconds - fixedS), 0, 1);
    } else this.#fixedS = mean(fixedS, seconds - transferS, MIN_S, MAX_S);
  }

  /** Returns how much the observations still count, from 1 down to 0. */
  #weight(): number {
    return 0.5 ** ((this.#clock.now() - this.#observedMs) / HALF_LIFE_MS);
  }
}

function mean(old: number, seen: number, min: number, max: number): number {
  return RETENTION * old + (1 - RETENTION) * Math.min(max, Math.max(min, seen));
}
