// Limits the size of the log files on a machine without a journal, where they are stored in RAM.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import type { Clock } from '../common/base/clock.ts';

const POLL_INTERVAL_MS = 60_000;
const MAX_BYTES = 512 * 1024;
const RETAINED_BYTES = 128 * 1024;

/** Periodically truncates each file to its most recent part. The writers must have opened it in append mode. */
export class LogCut implements Disposable {
  readonly #files: readonly string[];
  readonly #clock: Clock;
  #timer: Disposable | undefined;

  constructor(files: readonly string[], clock: Clock) {
    this.#files = files;
    this.#clock = clock;
    this.#poll();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #poll(): void {
    for (const file of this.#files) truncate(file);
    this.#timer = this.#clock.after(POLL_INTERVAL_MS, () => this.#poll());
  }
}

function truncate(file: string): void {
  try {
    if (statSync(file).size > MAX_BYTES) writeFileSync(file, readFileSync(file).subarray(-RETAINED_BYTES));
  } catch {
    // The file does not exist on a machine that logs to a journal.
  }
}
