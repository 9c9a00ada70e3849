// One machine of the lab: powers it on, waits until it is up and powers it off.

import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { BootWatch } from '../boot-watch.ts';
import { shownCommand } from '../command-line.ts';
import type { Pc } from '../types.ts';
import { crashReport } from './crash-report.ts';
import type { LinkLimits } from './link-limits.ts';
import type { Seat } from './seats.ts';
import { setTimeout as wait } from 'node:timers/promises';

/** A machine of a lab that has power. Disposing it cuts the power. */
export interface LabPc extends Pc {
  pressPowerButton(): Promise<void>;
  /** Lets the machine run for only this fraction of the time; 1 is full speed. */
  throttle(fraction: number): Promise<void>;
}

/** Starts a machine that runs for this fraction of the time. */
export type PowerOn = (speed: number) => Promise<LabPc>;

export type MachineState = 'off' | 'starting' | 'running';

/** The dependencies of a {@link Machine}. */
export interface MachineParts {
  readonly seat: Seat;
  /** The fraction of the time that it runs; 1 is full speed. */
  readonly speed: number;
  /** True if it starts with a different join code or with none, so that the lab does not wait for it to join. */
  readonly stranger: boolean;
  readonly powerOn: PowerOn;
  /** Resolves when the machine has joined or, for a head that should not join, has booted. */
  arrive(pc: Pc, watch: BootWatch, signal: AbortSignal): Promise<void>;
}

const START_LIMIT_MS = 600_000;
const OFF_LIMIT_MS = 90_000;
const CRASH_REPORT_MS = 2000;
const LINES_SHOWN = 40;

export class Machine {
  readonly seat: Seat;
  readonly #parts: MachineParts;
  #speed: number;
  #state: MachineState = 'off';
  #vm: LabPc | undefined;
  /** Resolves when the current VM has ended, and its cause is known. */
  #ended = Promise.resolve();
  /** Resolves when the previous VM is gone. */
  #released = Promise.resolve();
  /** Says why the last VM ended, if it crashed. */
  #crash: string | undefined;
  /** Seconds from the last power-on until the machine was up. */
  upAfter: number | undefined;
  /** The switch drops its frames (`cut`), or its links are down (`unplugged`). */
  fault: 'cut' | 'unplugged' | undefined;
  link: LinkLimits | undefined;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    this.seat = parts.seat;
    this.#speed = parts.speed;
  }

  /** The fraction of the time that it runs. */
  get speed(): number {
    return this.#speed;
  }

  async setSpeed(fraction: number): Promise<void> {
    await this.#vm?.throttle(fraction);
    this.#speed = fraction;
  }

  get name(): string {
    return this.seat.name;
  }

  get state(): MachineState {
    return this.#state;
  }

  get stranger(): boolean {
    return this.#parts.stranger;
  }

  /** The PID of its QEMU process or of its init, while that runs. */
  get pid(): number | undefined {
    return this.#vm?.pid;
  }

  /** Returns the running machine. @throws PlumpError PLUMP_LAB when it is switched off. */
  requirePower(): LabPc {
    if (this.#vm) return this.#vm;
    const cause = this.#crash === undefined ? '' : `, because ${this.#crash}`;
    throw new PlumpError('PLUMP_LAB', `${this.name} is switched off${cause}`, {
      hint: `plumpos lab start ${this.name}`,
    });
  }

  /** Throws the error of a command that has lost its channel, or else the crash that has caused it. */
  async explainLoss(error: unknown): Promise<never> {
    if (error instanceof PlumpError && error.code === 'PLUMP_VM') {
      await Promise.race([this.#ended, wait(CRASH_REPORT_MS)]);
      if (this.#crash !== undefined) this.requirePower();
    }
    throw error;
  }

  /**
   * Powers the machine on and waits until it is up.
   * @throws PlumpError PLUMP_LAB with the boot phase, the last console lines and the command line.
   */
  async start(signal: AbortSignal): Promise<void> {
    if (this.#state !== 'off') throw new PlumpError('PLUMP_LAB', `${this.name} is already running`);
    if (this.fault !== undefined)
      throw new PlumpError('PLUMP_LAB', `${this.name} is cut off from the network and could not join`, {
        hint: 'plumpos lab mend',
      });
    const vm = await this.#powerOn();
    using watch = new BootWatch(vm, () => {});
    try {
      const limit = AbortSignal.any([signal, this.#timeout(START_LIMIT_MS)]);
      await this.#parts.arrive(vm, watch, limit);
      this.#state = 'running';
      this.upAfter = Math.round((performance.now() - vm.poweredOn) / 100) / 10;
    } catch (cause) {
      await this.kill();
      if (signal.aborted) throw signal.reason;
      throw explain(this.name, vm, watch, cause);
    }
  }

  /** Cuts the power. */
  async kill(): Promise<void> {
    await (this.#vm ? this.#release(this.#vm) : this.#released);
  }

  /** Presses the power button and waits until the machine is off. @throws PlumpError PLUMP_LAB on timeout. */
  async off(): Promise<void> {
    const vm = this.requirePower();
    await vm.pressPowerButton();
    const timedOut = Symbol('late');
    const timer = this.#timeout(OFF_LIMIT_MS);
    const end = await Promise.race([
      vm.exited,
      new Promise((resolve) => timer.addEventListener('abort', () => resolve(timedOut))),
    ]);
    await this.kill();
    if (end === timedOut) throw new PlumpError('PLUMP_LAB', `${this.name} did not power off in time and was killed`);
  }

  /** Returns a timeout signal, extended in proportion if the machine is slowed down. */
  #timeout(ms: number): AbortSignal {
    return AbortSignal.timeout(Math.ceil(ms / this.speed));
  }

  async #powerOn(): Promise<LabPc> {
    this.#state = 'starting';
    try {
      await this.#released;
      const vm = await this.#parts.powerOn(this.speed);
      this.#vm = vm;
      this.#crash = undefined;
      this.#ended = crashReport(vm).then((crash) => {
        if (this.#vm === vm) this.#crash = crash;
        return this.#release(vm).catch(() => {});
      });
      return vm;
    } finally {
      if (this.#vm === undefined) this.#state = 'off';
    }
  }

  /** Releases a VM. This is also needed after it powered itself off, or its timers would keep the process alive. */
  async #release(vm: LabPc): Promise<void> {
    if (this.#vm === vm) {
      this.#vm = undefined;
      this.#state = 'off';
      this.#released = Promise.resolve(vm[Symbol.asyncDispose]());
    }
    await this.#released;
  }
}

function explain(name: string, vm: Pc, watch: BootWatch, cause: unknown): PlumpError {
  const timedOut = cause instanceof Error && cause.name === 'TimeoutError';
  const reason = timedOut ? 'timed out' : messageOf(cause);
  const lines = vm.console.lines.slice(-LINES_SHOWN).map((line) => `  ${line}`);
  const text = [`${name} failed to start: ${reason} (phase '${watch.phase}')`, ...lines].join('\n');
  return new PlumpError('PLUMP_LAB', text, { cause, hint: `to replay: ${shownCommand(vm.command)}` });
}
