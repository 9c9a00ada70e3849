// The clock interface and its system implementation.

/** Pure code takes time from this interface, so that tests and the simulator can supply their own. */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary start, unaffected by changes of the wall clock. */
  now(): number;
  /** Wall-clock milliseconds since 1970. Use it for display and records, never for a protocol's deadlines. */
  wall(): number;
  /** Runs `action` once after `ms` milliseconds; disposing the result cancels it. */
  after(ms: number, action: () => void): Disposable;
  /** Only the agent's clock has this variant of `after`. Call it through `pollAfter` in paced-polls.ts. */
  poll?(ms: number, action: () => void, evenAtRest: boolean): Disposable;
  /** Whether the agent has suspended its polls, because it has nothing to do. */
  isResting?(): boolean;
}

const MAX_TIMER_MS = 2 ** 31 - 1;

/** The clock of this machine. Timers do not keep the process alive when `unref` is true. */
export function systemClock({ unref = false } = {}): Clock {
  return {
    now: () => performance.now(),
    wall: () => Date.now(),
    after(ms, action) {
      const timer = setTimeout(action, Math.max(0, Math.min(ms, MAX_TIMER_MS)));
      if (unref) timer.unref();
      return { [Symbol.dispose]: () => clearTimeout(timer) };
    },
  };
}

/** Waits `ms` milliseconds, or rejects with the signal's reason when `signal` aborts first. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason as Error);
    const onAbort = () => {
      timer[Symbol.dispose]();
      reject(signal?.reason as Error);
    };
    const timer = clock.after(ms, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}
