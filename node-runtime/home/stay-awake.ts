import { spawn } from 'node:child_process';
import type { Clock } from '../base/clock.ts';

/** When a machine must not sleep, and how that is said. */
export interface StayAwakeDeps {
  /** Jobs of this home are elsewhere, or those of others here. */
  busy(): boolean;
  /** Keeps it awake until the signal aborts; done at once where nobody can be told. */
  hold(signal: AbortSignal): Promise<void>;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 5000;

/**
 * Desktops go to sleep when nobody types. Their hosts would wait for home, and end its jobs at last: so this machine stays awake as long
 * as it is needed. Whoever sends it to sleep by hand is asked by the desktop.
 */
export class StayAwake implements Disposable {
  readonly #deps: StayAwakeDeps;
  #held: AbortController | undefined;
  #timer: Disposable;

  constructor(deps: StayAwakeDeps) {
    this.#deps = deps;
    this.#timer = deps.clock.after(POLL_INTERVAL_MS, () => this.#look());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#held?.abort();
  }

  #look(): void {
    const { clock, busy, hold } = this.#deps;
    this.#timer = clock.after(POLL_INTERVAL_MS, () => this.#look());
    if (!busy()) {
      this.#held?.abort();
      this.#held = undefined;
    } else if (this.#held === undefined) {
      this.#held = new AbortController();
      void hold(this.#held.signal);
    }
  }
}

/** By systemd-logind, where there is one; it ends with this process, too. */
export function inhibitSleep(signal: AbortSignal): Promise<void> {
  const words = ['--what=sleep', '--who=PlumpOS', '--why=programs run on other PCs', '--mode=block'];
  const forever = ['tail', `--pid=${process.pid}`, '-f', '/dev/null'];
  return new Promise((resolve) => {
    const child = spawn('systemd-inhibit', [...words, ...forever], { stdio: 'ignore', signal });
    child.on('error', () => resolve());
    child.on('exit', () => resolve());
    child.unref();
  });
}
