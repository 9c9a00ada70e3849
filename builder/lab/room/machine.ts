// One virtual PC of the lab: powers it on, waits until it is up and powers it off.

import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import { BootWatch } from '../boot-watch.ts';
import { shownCommand } from '../command-line.ts';
import { startVm } from '../qemu.ts';
import type { PortSocket } from '../switch/switch-socket.ts';
import type { Vm, VmSpec, VmTools } from '../types.ts';
import { crashReport } from './crash-report.ts';
import type { Seat } from './seats.ts';
import { slowDown } from './slow-down.ts';

export type MachineState = 'off' | 'starting' | 'running';

/** The dependencies of a {@link Machine}. */
export interface MachineParts {
  readonly seat: Seat;
  /** Its switch ports, one per NIC. */
  readonly ports: readonly PortSocket[];
  readonly tools: VmTools;
  /** The fraction of the time that it runs; 1 is full speed. */
  readonly speed: number;
  /** True if it starts with a different join code or with none, so that the lab does not wait for it to join. */
  readonly stranger: boolean;
  /** Called on every start. */
  spec(): Promise<VmSpec>;
  /** Resolves when the machine has joined or, for a head that should not join, has booted. */
  arrive(vm: Vm, watch: BootWatch, signal: AbortSignal): Promise<void>;
}

const START_LIMIT_MS = 600_000;
const OFF_LIMIT_MS = 90_000;
const LINES_SHOWN = 40;

export class Machine implements AsyncDisposable {
  readonly seat: Seat;
  readonly #parts: MachineParts;
  #speed: number;
  #state: MachineState = 'off';
  #vm: Vm | undefined;
  #slow: Disposable | undefined;
  /** Says why the last VM ended, if it crashed. */
  #crash: string | undefined;
  /** Seconds from the last power-on until the machine was up. */
  upAfter: number | undefined;
  /** Set by faults.ts: the switch drops its frames (`cut`), or its links are down (`unplugged`). */
  fault: 'cut' | 'unplugged' | undefined;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    this.seat = parts.seat;
    this.#speed = parts.speed;
  }

  /** The fraction of the time that it runs. A change takes effect at once. */
  get speed(): number {
    return this.#speed;
  }

  set speed(fraction: number) {
    this.#speed = fraction;
    this.#throttle();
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

  get ports(): readonly PortSocket[] {
    return this.#parts.ports;
  }

  /** The PID of its QEMU process, while that runs. */
  get pid(): number | undefined {
    return this.#vm?.pid;
  }

  /** @throws PlumpError PLUMP_LAB when it is switched off. */
  get vm(): Vm {
    if (this.#vm) return this.#vm;
    const cause = this.#crash === undefined ? '' : `, because ${this.#crash}`;
    throw new PlumpError('PLUMP_LAB', `${this.name} is switched off${cause}`, {
      hint: `plumpos lab start ${this.name}`,
    });
  }

  /**
   * Powers the machine on and waits until it is up.
   * @throws PlumpError PLUMP_LAB with the boot phase, the last console lines and the QEMU command line.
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

  /** Kills QEMU, which is like cutting the power. */
  async kill(): Promise<void> {
    if (this.#vm) await this.#release(this.#vm);
  }

  /** Presses the power button and waits until the machine is off. @throws PlumpError PLUMP_LAB on timeout. */
  async off(): Promise<void> {
    const vm = this.vm;
    await vm.qmp.execute('system_powerdown');
    const timedOut = Symbol('late');
    const timer = this.#timeout(OFF_LIMIT_MS);
    const end = await Promise.race([
      vm.exited,
      new Promise((resolve) => timer.addEventListener('abort', () => resolve(timedOut))),
    ]);
    await this.kill();
    if (end === timedOut) throw new PlumpError('PLUMP_LAB', `${this.name} did not power off in time and was killed`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    for (const port of this.ports) await port[Symbol.asyncDispose]();
  }

  /** Returns a timeout signal, extended in proportion if the machine is slowed down. */
  #timeout(ms: number): AbortSignal {
    return AbortSignal.timeout(Math.ceil(ms / this.speed));
  }

  async #powerOn(): Promise<Vm> {
    this.#state = 'starting';
    try {
      const vm = await startVm(await this.#parts.spec(), this.#parts.tools);
      this.#vm = vm;
      this.#crash = undefined;
      void crashReport(vm).then((crash) => {
        if (this.#vm === vm) this.#crash = crash;
        return this.#release(vm);
      });
      this.#throttle();
      return vm;
    } finally {
      if (this.#vm === undefined) this.#state = 'off';
    }
  }

  #throttle(): void {
    this.#slow?.[Symbol.dispose]();
    this.#slow = this.#vm !== undefined && this.speed < 1 ? slowDown(this.#vm.pid, this.speed) : undefined;
  }

  /** Releases a VM. This is also needed after it powered itself off, or its timers would keep the process alive. */
  async #release(vm: Vm): Promise<void> {
    if (this.#vm !== vm) return;
    this.#slow?.[Symbol.dispose]();
    this.#slow = undefined;
    this.#vm = undefined;
    this.#state = 'off';
    await vm[Symbol.asyncDispose]();
  }
}

function explain(name: string, vm: Vm, watch: BootWatch, cause: unknown): PlumpError {
  const timedOut = cause instanceof Error && cause.name === 'TimeoutError';
  const reason = timedOut ? 'timed out' : messageOf(cause);
  const lines = vm.console.lines.slice(-LINES_SHOWN).map((line) => `  ${line}`);
  const text = [`${name} failed to start: ${reason} (phase '${watch.phase}')`, ...lines].join('\n');
  return new PlumpError('PLUMP_LAB', text, { cause, hint: `to replay: ${shownCommand(vm.command)}` });
}
