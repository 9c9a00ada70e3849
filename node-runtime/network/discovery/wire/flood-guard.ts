// Bounds the CPU cost of a flood on a UDP socket: beyond a limit, the kernel drops packets for the rest of the second.
import type { Clock } from '../../../common/base/clock.ts';

/** The number of packets of any kind that are read in one second. */
export const MAX_READ = 2000;
const SECOND_MS = 1000;

export class FloodGuard implements Disposable {
  readonly #clock: Clock;
  readonly #mute: (isMuted: boolean) => void;
  #count = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #timer: Disposable | undefined;

  constructor(clock: Clock, mute: (isMuted: boolean) => void) {
    this.#clock = clock;
    this.#mute = mute;
  }

  /** Counts one packet, and returns whether that has muted the socket. */
  count(): boolean {
    const now = this.#clock.now();
    if (now - this.#sinceMs >= SECOND_MS) [this.#sinceMs, this.#count] = [now, 0];
    if (++this.#count !== MAX_READ) return false;
    this.#mute(true);
    this.#timer = this.#clock.after(SECOND_MS - (now - this.#sinceMs), () => this.#mute(false));
    return true;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}
