// Prevents this machine from suspending while other members depend on it.
import { spawn } from 'node:child_process';
import type { Clock } from '../base/clock.ts';
import { pollAfter } from '../base/paced-polls.ts';

export interface StayAwakeDeps {
  /** Whether this home has jobs on other members, or this member has guests. */
  busy(): boolean;
  /** Inhibits sleep until the signal aborts. Resolves immediately if the system has no way to do so. */
  hold(signal: AbortSignal): Promise<void>;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 5000;

/**
 * An idle desktop suspends itself, after which its jobs' hosts would wait for home and eventually kill them. A user
 * can still suspend it manually after confirming in the desktop.
 */
export class StayAwake implements Disposable {
  readonly #deps: StayAwakeDeps;
  #held: AbortController | undefined;
  #timer: Disposable;

  constructor(deps: StayAwakeDeps) {
    this.#deps = deps;
    this.#timer = pollAfter(deps.clock, POLL_INTERVAL_MS, () => this.#poll());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#held?.abort();
  }

  #poll(): void {
    const { clock, busy, hold } = this.#deps;
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#poll());
    if (!busy()) {
      this.#held?.abort();
      this.#held = undefined;
    } else if (this.#held === undefined) {
      this.#held = new AbortController();
      void hold(this.#held.signal);
    }
  }
}

/** Takes a systemd-logind inhibitor lock, if logind exists. The lock is also released when this process exits. */
export function inhibitSleep(signal: AbortSignal): Promise<void> {
  const options = ['--what=sleep', '--who=PlumpOS', '--why=programs run on other PCs', '--mode=block'];
  const forever = ['tail', `--pid=${process.pid}`, '-f', '/dev/null'];
  return new Promise((resolve) => {
    const child = spawn('systemd-inhibit', [...options, ...forever], { stdio: 'ignore', signal });
    child.on('error', () => resolve());
    child.on('exit', () => resolve());
    child.unref();
  });
}
