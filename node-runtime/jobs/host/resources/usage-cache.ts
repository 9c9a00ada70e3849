// Caches the resource usage of sleeping guests. A host can have thousands, and each measurement reads several files.
import { isTaskActive } from '../../../system/linux/process/process-state.ts';
import type { GuestCgroup } from '../linux/guest-cgroup.ts';

/** A task that wakes up but gets no CPU time shows after this long, and so does memory that was swapped out. */
const MAX_AGE_MS = 10_000;
const MAX_THREADS = 32;

interface Measured<T> {
  readonly usedUs: number;
  readonly atMs: number;
  readonly isAsleep: boolean;
  readonly value: T;
}

/** A guest whose tasks slept and have not run since then has not changed. */
export class UsageCache<T> {
  readonly #last = new WeakMap<GuestCgroup, Measured<T>>();

  /** @param measure gets the guest's CPU time, and whether it is known to sleep */
  of(cgroup: GuestCgroup, atMs: number, measure: (cpuMs: number, isAsleep: boolean) => T): T {
    const { usedUs } = cgroup;
    const last = this.#last.get(cgroup);
    const hasRun = last?.usedUs !== usedUs;
    if (!hasRun && last.isAsleep && atMs - last.atMs < MAX_AGE_MS) return last.value;
    const threads = hasRun ? [] : cgroup.threads();
    const isAsleep = threads.length > 0 && threads.length <= MAX_THREADS && !threads.some(isTaskActive);
    const value = measure(Math.round(usedUs / 1000), isAsleep);
    this.#last.set(cgroup, { usedUs, atMs, isAsleep, value });
    return value;
  }
}
