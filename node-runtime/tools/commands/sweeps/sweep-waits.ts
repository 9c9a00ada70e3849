// The troubles for which the parts of a sweep wait at the moment.
import { type Clock, sleep } from '../../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { lacksSpace } from '../../client/store/full-disk.ts';
import { WaitLimit } from './wait-limit.ts';

const RETRY_DELAY_MS = 2000;

export interface Wait extends Disposable {
  /** Shows the reason until `hide` or the disposal, and pauses. @throws PlumpError PLUMP_REFUSED after 24 hours */
  pause(reason: string): Promise<void>;
  /** Pauses while the check returns a reason. */
  during(check: () => string | undefined): Promise<void>;
  hide(): void;
}

export class SweepWaits {
  /** The numbers of the jobs that have started. The end of a wait ends the sweep, so it is put off while there are any. */
  readonly running = new Set<number>();
  /** A pause has no time limit, and the waits begin anew after it. */
  isPaused = false;
  readonly #clock: Clock;
  readonly #stop: AbortSignal;
  readonly #reasons = new Map<WaitLimit, string>();

  constructor(clock: Clock, stop: AbortSignal) {
    this.#clock = clock;
    this.#stop = stop;
  }

  /** The reason of the oldest wait. */
  get reason(): string | undefined {
    return this.#reasons.values().next().value;
  }

  begin(stop = this.#stop): Wait {
    const limit = new WaitLimit(this.#clock);
    const hide = () => void this.#reasons.delete(limit);
    const pause = async (reason: string) => {
      if (!this.isPaused && !limit.allowsMore() && this.running.size === 0)
        throw new PlumpError('PLUMP_REFUSED', `the sweep has given up after a wait of 24 hours: ${reason}`);
      this.#reasons.set(limit, reason);
      await sleep(this.#clock, RETRY_DELAY_MS, stop);
    };
    const during = async (check: () => string | undefined) => {
      for (let reason = check(); reason !== undefined; reason = check()) await pause(reason);
    };
    return { pause, during, hide, [Symbol.dispose]: hide };
  }

  /** Repeats a write while it fails for space. @param check returns another reason not to write yet */
  async persist<T>(write: () => T | Promise<T>, check?: () => string | undefined): Promise<T> {
    using wait = this.begin();
    for (;;)
      try {
        if (check !== undefined) await wait.during(check);
        return await write();
      } catch (error) {
        if (!lacksSpace(error)) throw error;
        await wait.pause(messageOf(error));
      }
  }
}
