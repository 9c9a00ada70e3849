// Caches the answers of a directory service one by one, so that a slow or failed lookup costs no other its answer.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { type Database, type Entry, getent } from './linux/getent.ts';

interface Answer {
  readonly atMs: number;
  readonly entry: Entry | undefined;
}

const FRESH_MS = 60_000;
/** An answer that is no longer fresh still serves this long, while its lookup is slow or fails. */
const MAX_AGE_MS = 3_600_000;
const MAX_PARALLEL_LOOKUPS = 8;

export class EntryCache {
  readonly #database: Database;
  readonly #clock: Clock;
  readonly #log: Pick<Log, 'warn'>;
  readonly #answers = new Map<string, Answer>();
  readonly #running = new Map<string, Promise<void>>();

  constructor(database: Database, clock: Clock, log: Pick<Log, 'warn'>) {
    this.#database = database;
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns the entries that are known now. */
  known(keys: readonly string[]): Entry[] {
    return keys.map((key) => this.#answers.get(key)?.entry).filter((entry) => entry !== undefined);
  }

  forget(key: string): void {
    this.#answers.delete(key);
  }

  /** Looks up the keys that have no fresh answer, within one timeout for all. It logs failures and never rejects. */
  async refresh(keys: readonly string[], timeoutMs: number): Promise<void> {
    const waiting = keys.filter((key) => !this.#isFresh(key));
    if (waiting.length === 0) return;
    for (const [key, { atMs }] of this.#answers) if (this.#clock.now() - atMs >= MAX_AGE_MS) this.forget(key);
    const timeout = new AbortController();
    const giveUp = (): void => timeout.abort(new Error(`no answer within ${timeoutMs / 1000} s`));
    using _timer = this.#clock.after(timeoutMs, giveUp);
    const errors: unknown[] = [];
    const work = async (): Promise<void> => {
      for (let key = waiting.shift(); key !== undefined; key = waiting.shift())
        if (!this.#isFresh(key)) await this.#lookUp(key, timeout.signal).catch((error: unknown) => errors.push(error));
    };
    await Promise.all(Array.from({ length: MAX_PARALLEL_LOOKUPS }, work));
    const failed = `${errors.length} of ${keys.length} ${this.#database} entries`;
    if (errors.length > 0) this.#log.warn(`cannot look up ${failed}: ${messageOf(errors[0])}`);
  }

  #isFresh(key: string): boolean {
    return this.#clock.now() - (this.#answers.get(key)?.atMs ?? -Infinity) < FRESH_MS;
  }

  /** Jobs that start together share a lookup, which ends with the timeout of the first. */
  #lookUp(key: string, signal: AbortSignal): Promise<void> {
    const lookup =
      this.#running.get(key) ??
      getent(this.#database, key, signal)
        .then((entry) => void this.#answers.set(key, { atMs: this.#clock.now(), entry }))
        .finally(() => this.#running.delete(key));
    this.#running.set(key, lookup);
    return lookup;
  }
}
