// Follows what the user has asked of a running sweep: its pause, its throttle, and the end of single jobs.
import type { Store } from '../../client/store/store.ts';
import type { SweepRow } from '../../client/store/sweep-rows.ts';
import { JobGate, type Steering } from '../batch/job-gate.ts';
import { parseJobs } from '../batch/option-values.ts';
import { fittingJobs, type Place } from '../batch/place.ts';

type Wishes = Pick<SweepRow, 'isPaused' | 'throttle' | 'kills'>;

export class SweepSteering {
  /** It reads the store before each start, so a pause holds as soon as it is committed. */
  readonly gate = new JobGate(() => this.#read());
  /** Set once the jobs can run. */
  place: Place | undefined;
  onChange = () => {};
  readonly #store: Store;
  readonly #number: number;
  #wishes: Wishes;

  constructor(store: Store, row: SweepRow) {
    [this.#store, this.#number, this.#wishes] = [store, row.number, row];
  }

  get isPaused(): boolean {
    return this.#wishes.isPaused === 1;
  }

  /** Returns what replaces the value of -j, if anything. */
  limit(): number | undefined {
    const { throttle } = this.#wishes;
    if (this.isPaused) return 0;
    return throttle === null || this.place === undefined ? undefined : parseJobs(throttle)(fittingJobs(this.place));
  }

  #read(): Steering {
    const before = this.#wishes;
    try {
      const sql = 'SELECT isPaused, throttle, kills FROM sweeps WHERE number = ?';
      this.#wishes = this.#store.all<Wishes>(sql, this.#number)[0] ?? before;
    } catch {
      // The next commit reports why the store cannot be used.
    }
    if (this.#wishes.isPaused !== before.isPaused || this.#wishes.throttle !== before.throttle) this.onChange();
    return { limit: this.limit() ?? Infinity, kills: JSON.parse(this.#wishes.kills) as Steering['kills'] };
  }
}
