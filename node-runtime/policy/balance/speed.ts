// The CPU speed of this machine: measured at boot, corrected later, or set by the user.
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Fields } from '../../common/base/log.ts';
import { bootId } from '../../system/linux/boot-id.ts';
import { saveState, readState } from '../../system/linux/files/state-file.ts';
import {
  type CoreLayout,
  decodeStoredSpeed,
  type MeasuredSpeed,
  MIN_SPEED,
  type SpeedView,
  STANDARD_SPEED,
  type StoredSpeed,
} from '../../common/model/cpu/speed.ts';
import type { SettingsFile } from '../settings/job-settings.ts';
import { coreLayout, kindsOfCores } from './core/speed/calibration.ts';
import { Recalibration, type RecalibrationDeps } from './core/speed/recalibration.ts';
import { Throttling } from './core/speed/throttling.ts';
import { CpuClocks } from './linux/cpu-clocks.ts';
import { cpuTimeReader } from './linux/cpu-times.ts';
import { readCpus } from '../../system/linux/cpu-topology.ts';
import { measureMachine } from './measure-machine.ts';

/** A repeated measurement must exceed the current one by this factor to replace it. A smaller gain is noise. */
const MIN_CORRECTION = 1.05;
/** The interval at which the clock rate of busy CPUs is read. */
const CLOCK_INTERVAL_MS = 5000;

export interface SpeedDeps extends Omit<RecalibrationDeps, 'recalibrate'> {
  /** The file that stores the measurement across agent restarts. */
  readonly file: string;
  /** The kernel's boot ID. */
  readonly boot: string;
  /** Holds the speed that the user set, if any. */
  readonly settings: Pick<SettingsFile, 'get' | 'set'>;
  measure(): Promise<MeasuredSpeed>;
  /** The layout of the cores as the kernel shows it, which applies until it is measured. */
  readonly layout?: CoreLayout | undefined;
  /** Returns the clock rate of the CPUs that were busy since the last call, as in `MeasuredSpeed.clockPercent`. */
  busyClockPercent(): number | undefined;
  publish(event: string, text: string, fields?: Fields): void;
}

/** The speed of one CPU of this machine, where 10 000 is the reference CPU. */
export class Speed implements Disposable {
  readonly #deps: SpeedDeps;
  readonly #recalibration: Recalibration;
  #stored: StoredSpeed | undefined;
  #running: Promise<MeasuredSpeed> | undefined;
  #endedMs = Number.NEGATIVE_INFINITY;
  #begun = false;
  #throttling = new Throttling();
  #clockReadMs = 0;

  constructor(deps: SpeedDeps) {
    this.#deps = deps;
    this.#stored = readStored(deps.file);
    this.#recalibration = new Recalibration({ ...deps, recalibrate: () => this.#recalibrate() });
  }

  /** Returns the speed of one CPU while all are busy, or the reference speed if it was never measured or set. */
  speed(): number {
    const measured = this.#stored?.measured.speed ?? STANDARD_SPEED;
    return this.#deps.settings.get().speed ?? Math.max(MIN_SPEED, Math.round(measured * this.#throttling.share));
  }

  /** Returns undefined if all CPUs are alike. */
  layout(): CoreLayout | undefined {
    return (this.#stored?.boot === this.#deps.boot ? this.#stored.measured.layout : undefined) ?? this.#deps.layout;
  }

  /** Lowers the speed while busy CPUs have a slower clock than during the measurement. It may be called at any rate. */
  followClock(): void {
    const { clock, settings, publish } = this.#deps;
    const measured = this.#stored?.measured.clockPercent;
    const passedMs = clock.now() - this.#clockReadMs;
    if (measured === undefined || passedMs < CLOCK_INTERVAL_MS) return;
    this.#clockReadMs = clock.now();
    const busy = this.#deps.busyClockPercent();
    const wasThrottled = this.#throttling.share < 1;
    this.#throttling.update(busy === undefined ? undefined : busy / measured, passedMs);
    if (!wasThrottled && this.#throttling.share < 1 && settings.get().speed === undefined)
      publish('speed.throttled', 'this machine counts as slower while its CPUs lower their clock rate under load');
  }

  /**
   * Returns the speed once it is set or the first measurement has ended. The balancer waits for this, because a member
   * that wrongly advertises the reference speed attracts either every job or none.
   */
  known(): number | undefined {
    return this.#begun || this.#deps.settings.get().speed !== undefined ? this.speed() : undefined;
  }

  /** Returns when the last measurement ended, or Infinity while one runs. Its CPU use must not count as load. */
  measuringUntilMs(): number {
    return this.#running === undefined ? this.#endedMs : Number.POSITIVE_INFINITY;
  }

  view(): SpeedView {
    const { speed: set } = this.#deps.settings.get();
    return {
      speed: this.speed(),
      ...(set === undefined ? {} : { set }),
      ...(this.#stored === undefined ? {} : { measured: this.#stored.measured }),
    };
  }

  /** Measures the speed unless it is set or was measured since boot, and schedules the repetitions. Never throws. */
  async begin(): Promise<void> {
    try {
      const isKnown = this.#stored?.boot === this.#deps.boot || this.#deps.settings.get().speed !== undefined;
      if (!isKnown) this.#adopt(await this.#measure());
    } catch (error) {
      this.#deps.publish('speed.unknown', `the speed of this machine is taken as ${this.speed()}: ${messageOf(error)}`);
    }
    this.#begun = true;
    this.#recalibration.start();
  }

  /**
   * Measures now and adopts the result even if it is lower. Clears a speed that the user set.
   * @throws PlumpError as {@link measureMachine} does
   */
  async tune(): Promise<SpeedView> {
    this.#adopt(await this.#measure());
    this.#deps.settings.set({ speed: undefined });
    return this.view();
  }

  [Symbol.dispose](): void {
    this.#recalibration[Symbol.dispose]();
  }

  /** Interference can only lower a measurement, so the highest one since boot is the most accurate. */
  async #recalibrate(): Promise<void> {
    if (this.#deps.settings.get().speed !== undefined) return;
    const measured = await this.#measure();
    const best = this.#stored?.boot === this.#deps.boot ? this.#stored.measured.speed : 0;
    if (measured.speed > MIN_CORRECTION * best) this.#adopt(measured);
  }

  /** Concurrent callers share one measurement, because two would slow each other down. */
  #measure(): Promise<MeasuredSpeed> {
    this.#running ??= this.#deps.measure().finally(() => {
      this.#running = undefined;
      this.#endedMs = this.#deps.clock.now();
    });
    return this.#running;
  }

  #adopt(measured: MeasuredSpeed): void {
    // Another caller that shared this measurement has adopted it already.
    if (measured === this.#stored?.measured) return;
    const { file, boot, publish } = this.#deps;
    const { speed, integer, float, alone } = measured;
    this.#stored = { boot, measured };
    this.#throttling = new Throttling();
    saveState(file, this.#stored);
    publish('speed.measured', `the speed of this machine is ${speed}`, { speed, integer, float, alone });
  }
}

/** Creates the {@link Speed} of the machine that this agent runs on. */
export function machineSpeed(
  stateDirectory: string,
  settings: SpeedDeps['settings'],
  clock: Clock,
  publish: SpeedDeps['publish'],
): Speed {
  const cpus = readCpus();
  const clocks = new CpuClocks(cpus);
  const cpuTimes = cpuTimeReader(clock);
  return new Speed({
    file: path.join(stateDirectory, 'speed.json'),
    boot: bootId(),
    settings,
    measure: () => measureMachine(clock),
    layout: coreLayout(kindsOfCores(cpus)),
    busyClockPercent: () => clocks.busyPercent(),
    cpuMs: () => cpuTimes().ms,
    clock,
    random: Math.random,
    publish,
  });
}

/** A damaged file is treated as missing, so the speed is measured again. */
function readStored(file: string): StoredSpeed | undefined {
  try {
    return readState(file, decodeStoredSpeed);
  } catch {
    return undefined;
  }
}
