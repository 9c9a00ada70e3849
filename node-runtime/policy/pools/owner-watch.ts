// Tracks whether the owner of an adaptive member is away from its keyboard and mouse.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { Clock } from '../../common/base/clock.ts';
import type { InputDevices } from './linux/input-devices.ts';

export type Input = Pick<InputDevices, 'wasUsed'> & Disposable;

/**
 * Keeps only the time of the last input, in memory. Earlier input is unknown, so the owner counts as present at first.
 * An empty file tells the next agent that the owner is away, so that a restart drives no guest off.
 */
export class OwnerWatch implements Disposable {
  readonly #input: Input;
  readonly #awayFile: string;
  readonly #clock: Clock;
  #usedMs: number;
  #isAway: boolean;

  constructor(input: Input, awayFile: string, clock: Clock) {
    this.#input = input;
    this.#awayFile = awayFile;
    this.#clock = clock;
    this.#isAway = existsSync(awayFile);
    this.#usedMs = this.#isAway ? Number.NEGATIVE_INFINITY : clock.now();
  }

  [Symbol.dispose](): void {
    this.#input[Symbol.dispose]();
    rmSync(this.#awayFile, { force: true });
  }

  /** Reads the devices, and returns whether they have been idle for this long. */
  isAway(idleMs: number): boolean {
    const now = this.#clock.now();
    if (this.#input.wasUsed()) this.#usedMs = now;
    const isAway = now - this.#usedMs >= idleMs;
    if (isAway === this.#isAway) return isAway;
    this.#isAway = isAway;
    try {
      if (isAway) writeFileSync(this.#awayFile, '', { mode: 0o600 });
      else rmSync(this.#awayFile, { force: true });
    } catch {
      // The file system is full. The next agent then assumes that the owner is present.
    }
    return isAway;
  }
}
