import { readFileSync, statSync, writeFileSync } from 'node:fs';
import type { Clock } from '../base/clock.ts';

const POLL_INTERVAL_MS = 60_000;
const MAX_BYTES = 512 * 1024;
const KEPT_BYTES = 128 * 1024;

/** Logs that no journal takes are files in memory: looked at now and then, and cut where they have grown. Whoever writes them appends. */
export class LogCut implements Disposable {
  readonly #files: readonly string[];
  readonly #clock: Clock;
  #timer: Disposable | undefined;

  constructor(files: readonly string[], clock: Clock) {
    this.#files = files;
    this.#clock = clock;
    this.#look();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #look(): void {
    for (const file of this.#files) cut(file);
    this.#timer = this.#clock.after(POLL_INTERVAL_MS, () => this.#look());
  }
}

function cut(file: string): void {
  try {
    if (statSync(file).size > MAX_BYTES) writeFileSync(file, readFileSync(file).subarray(-KEPT_BYTES));
  } catch {
    // There is none: the machine has a journal.
  }
}
