// Lets a batch in the foreground wait for space before it repeats a job that has met a full disk.
import { sleep, systemClock } from '../../../common/base/clock.ts';
import { fullDiskAmong } from '../../client/store/full-disk.ts';
import { WaitLimit } from '../sweeps/wait-limit.ts';

const POLL_INTERVAL_MS = 2000;

/** All jobs share one limit. After it they use up their repeats, and are left to a later --resume. */
export class SpaceWait {
  readonly #clock = systemClock();
  readonly #limit = new WaitLimit(this.#clock);

  /** @throws the reason of `stop` */
  async untilFree(directories: readonly string[], warn: (text: string) => void, stop: AbortSignal): Promise<void> {
    for (;;) {
      const reason = fullDiskAmong(directories);
      if (reason === undefined || !this.#limit.allowsMore()) return;
      warn(`${reason}, so the batch waits up to 24 hours; you can interrupt it and resume it later`);
      await sleep(this.#clock, POLL_INTERVAL_MS, stop);
    }
  }
}
