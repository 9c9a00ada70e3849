import type { Clock } from '../base/clock.ts';
import type { MoveCost } from './core/move-cost.ts';
import { STANDARD_SPEED } from '../model/speed.ts';

/** What a wired LAN of PCs carries through WireGuard, as long as nothing else was seen, and the bounds of what may be (MB/s). */
const LINK_MBS = 50;
const MIN_MBS = 1;
const MAX_MBS = 1000;
/** A move's fixed part as long as none was seen, and its bounds (s). */
const USUAL_S = 1;
const MIN_S = 0.2;
const MAX_S = 30;
/** Of the reference CPU, at least (s). Measured on emulated PCs of a tenth of its speed and less: half of this where they are idle, more where busy. */
const MIN_CPU_S = 1;
const KEPT = 3 / 4;
/** What was seen is worth half after so long: jobs that seem too dear to move would never show that they are not. */
const HALF_LIFE_MS = 600_000;

/** What moves from this member cost, as the last ones went. */
export class MoveCosts {
  readonly #clock: Clock;
  #fixedS = USUAL_S;
  #secondsPerMB = 1 / LINK_MBS;
  #seenMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Freezing and restoring keep a CPU busy at one end or the other. @param speed of this member's; 10 000 = the reference */
  at(speed: number): MoveCost {
    const times = this.now;
    return { ...times, cpuS: Math.max(MIN_CPU_S, (times.fixedS * speed) / STANDARD_SPEED) };
  }

  get now(): Omit<MoveCost, 'cpuS'> {
    const worth = 0.5 ** ((this.#clock.now() - this.#seenMs) / HALF_LIFE_MS);
    const secondsPerMB = worth * this.#secondsPerMB + (1 - worth) / LINK_MBS;
    return { fixedS: worth * this.#fixedS + (1 - worth) * USUAL_S, linkMBs: 1 / secondsPerMB };
  }

  /** A move of a job of that size took so long: what was to take most of it took more or less than was thought. */
  saw(seconds: number, memoryMB: number): void {
    const { fixedS, linkMBs } = this.now;
    this.#seenMs = this.#clock.now();
    this.#fixedS = fixedS;
    this.#secondsPerMB = 1 / linkMBs;
    const transferS = memoryMB / linkMBs;
    // Of a large job it is the transfer, however fast the link was so far.
    if (Math.max(transferS, memoryMB / LINK_MBS) > fixedS)
      this.#secondsPerMB = mean(this.#secondsPerMB, (seconds - fixedS) / memoryMB, 1 / MAX_MBS, 1 / MIN_MBS);
    else this.#fixedS = mean(fixedS, seconds - transferS, MIN_S, MAX_S);
  }
}

function mean(old: number, seen: number, least: number, most: number): number {
  return KEPT * old + (1 - KEPT) * Math.min(most, Math.max(least, seen));
}
