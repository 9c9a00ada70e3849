// Schedules repeated speed measurements. A virtual machine cannot see that its host is busy, so the measurement at
// boot may be far too low. It is repeated at growing intervals, and only while the machine is idle.
import { nextBackoffMs } from '../../../../common/base/backoff.ts';
import type { Clock } from '../../../../common/base/clock.ts';

/** The interval starts at one minute and doubles up to four hours. */
const INTERVALS = { initialMs: 60_000, maxMs: 4 * 3_600_000 };
/** The machine is idle if its tasks wanted less than IDLE_CPUS on average during a window of this length. */
const IDLE_WINDOW_MS = 5000;
const IDLE_CPUS = 0.5;

export interface RecalibrationDeps {
  /** Returns the CPU time that all tasks of this machine have used or waited for so far. */
  cpuMs(): number;
  recalibrate(): Promise<void>;
  readonly clock: Clock;
  readonly random: () => number;
}

/** Calls `recalibrate` at growing intervals. A call that is due waits until the machine is idle. */
export class Recalibration implements Disposable {
  readonly #deps: RecalibrationDeps;
  #intervalMs: number | undefined;
  #timer: Disposable | undefined;
  #disposed = false;

  constructor(deps: RecalibrationDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#scheduleNext();
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #scheduleNext(): void {
    if (this.#disposed) return;
    const { clock, random } = this.#deps;
    this.#intervalMs = nextBackoffMs(INTERVALS, this.#intervalMs);
    // Without jitter, virtual machines that booted together would compete for their host in every measurement.
    this.#timer = clock.after(this.#intervalMs * (0.5 + random()), () => this.#runWhenIdle());
  }

  #runWhenIdle(): void {
    const { clock, cpuMs, recalibrate } = this.#deps;
    const [startMs, startCpuMs] = [clock.now(), cpuMs()];
    this.#timer = clock.after(IDLE_WINDOW_MS, () => {
      if (cpuMs() - startCpuMs >= IDLE_CPUS * (clock.now() - startMs)) return this.#runWhenIdle();
      // A failed measurement leaves the speed as it is, and the next one is the retry.
      const reschedule = () => this.#scheduleNext();
      recalibrate().then(reschedule, reschedule);
    });
  }
}
