// Decides when work that has failed on a nearly full disk is tried again.
import { statfsSync } from 'node:fs';
import { type BackoffPolicy, nextBackoffMs } from '../../../common/base/backoff.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { fullDiskAmong } from './full-disk.ts';

/** A disk with less free space is nearly full, however small it is. */
const NEARLY_FULL_BYTES = 2 ** 30;
/** Other programs make the free space vary by less than this. */
const MORE_SPACE = { factor: 1.1, bytes: 2 ** 16 } as const;
/** Nobody knows how much space a job needs, and statfs(2) shows no quota. */
const TRIAL_BACKOFF: BackoffPolicy = { initialMs: 30_000, maxMs: 1_800_000 };

/** Many programs remove their partial output after a failed write, so the disk does not stay full. */
export function isNearlyFull(directory: string): boolean {
  const { free, size } = spaceOf(directory);
  const limit = Math.max(NEARLY_FULL_BYTES, (size * C_CONSTANTS.NEARLY_FULL_PERCENT) / 100);
  return free < limit || fullDiskAmong([directory]) !== undefined;
}

/** The failures for space of one job. */
export class SpaceShortage {
  readonly #clock: Clock;
  #directory: string | undefined;
  /** The most free space that has not been enough. */
  #tooFewBytes = 0;
  #pauseMs: number | undefined;
  #trialAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  failedIn(directory: string): void {
    if (directory !== this.#directory) this.#tooFewBytes = 0;
    this.#directory = directory;
    this.#tooFewBytes = Math.max(this.#tooFewBytes, spaceOf(directory).free);
    this.#pauseMs = nextBackoffMs(TRIAL_BACKOFF, this.#pauseMs);
    this.#trialAt = this.#clock.now() + this.#pauseMs;
  }

  /** Returns why the job should not be tried yet: no more is free than after its failure, and no trial is due. */
  reason(): string | undefined {
    const directory = this.#directory;
    if (directory === undefined) return undefined;
    const full = fullDiskAmong([directory]);
    if (full !== undefined || this.#clock.now() >= this.#trialAt) return full;
    const { free } = spaceOf(directory);
    if (free < this.#tooFewBytes * MORE_SPACE.factor + MORE_SPACE.bytes)
      return `the disk of ${directory} is nearly full`;
    // The partial files of other jobs may have made the last figure too low.
    this.#tooFewBytes = free;
    this.#trialAt = 0;
    return undefined;
  }
}

/** A directory that is gone, or a file system without a size, is not short of space. */
function spaceOf(directory: string): { readonly free: number; readonly size: number } {
  try {
    const { bsize, blocks, bavail } = statfsSync(directory);
    if (blocks > 0) return { free: bsize * bavail, size: bsize * blocks };
  } catch {
    // The next try reports the missing directory.
  }
  return { free: Number.MAX_SAFE_INTEGER, size: 0 };
}
