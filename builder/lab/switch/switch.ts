// A learning Ethernet switch with fault injection. It does no I/O; switch-socket.ts connects it to VMs.

import type { Clock } from '#runtime/common/base/clock.ts';

/** The receiver of a port's frames. */
export interface FrameSink {
  /** Bytes that were sent to the machine and that it has not read yet. */
  readonly waiting: number;
  /** The frame is a view, so it must be copied or written immediately. */
  send(frame: Buffer): void;
}

/** The faults injected on a port. */
export interface Faults {
  /** Drop every frame in both directions. The link stays up. */
  readonly cut: boolean;
  /** The fraction of frames to the machine that are dropped, from 0 to 1. */
  readonly loss: number;
  /** The delay of each frame to the machine, in milliseconds. */
  readonly delayMs: number;
}

export interface SwitchPort {
  /** The name of the machine. A machine can have several ports. */
  readonly owner: string;
  readonly sink: FrameSink;
  faults: Faults;
}

export interface SwitchDeps {
  readonly clock: Clock;
  /** Returns a number in [0, 1). */
  random(): number;
}

/** Frames to a machine that does not read are dropped above this backlog, so that they cannot fill our memory. */
const MAX_WAITING = 2 * 1024 * 1024;
const NO_FAULTS: Faults = { cut: false, loss: 0, delayMs: 0 };

export class Switch {
  readonly #deps: SwitchDeps;
  readonly #ports = new Set<SwitchPort>();
  readonly #stations = new Map<number, SwitchPort>();
  readonly #cutPairs = new Set<string>();
  readonly #watchers = new Set<(frame: Buffer, wall: number) => void>();

  constructor(deps: SwitchDeps) {
    this.#deps = deps;
  }

  plug(owner: string, sink: FrameSink): SwitchPort {
    const port: SwitchPort = { owner, sink, faults: NO_FAULTS };
    this.#ports.add(port);
    return port;
  }

  /** Removes a port and the MAC addresses learned on it. */
  unplug(port: SwitchPort): void {
    this.#ports.delete(port);
    for (const [station, at] of this.#stations) if (at === port) this.#stations.delete(station);
  }

  /** Drops all frames between two machines, in both directions. */
  cutBetween(first: string, second: string): void {
    this.#cutPairs.add(pairOf(first, second));
  }

  /** Undoes every {@link cutBetween}. */
  restorePairs(): void {
    this.#cutPairs.clear();
  }

  /** Calls `watcher` for every frame that enters the switch, until the result is disposed. */
  watch(watcher: (frame: Buffer, wall: number) => void): Disposable {
    this.#watchers.add(watcher);
    return { [Symbol.dispose]: () => void this.#watchers.delete(watcher) };
  }

  /** Forwards a frame from the machine on `port`. */
  receive(port: SwitchPort, frame: Buffer): void {
    if (port.faults.cut || !this.#ports.has(port)) return;
    const wall = this.#deps.clock.wall();
    for (const watcher of this.#watchers) watcher(frame, wall);
    const source = frame.readUIntBE(6, 6);
    if (!isGroup(frame, 6)) this.#stations.set(source, port);
    const known = isGroup(frame, 0) ? undefined : this.#stations.get(frame.readUIntBE(0, 6));
    for (const target of known ? [known] : this.#ports) if (target !== port) this.#deliver(port, target, frame);
  }

  #deliver(from: SwitchPort, to: SwitchPort, frame: Buffer): void {
    const { cut, loss, delayMs } = to.faults;
    if (cut || to.sink.waiting > MAX_WAITING || this.#cutPairs.has(pairOf(from.owner, to.owner))) return;
    if (loss > 0 && this.#deps.random() < loss) return;
    if (delayMs === 0) return to.sink.send(frame);
    const copy = Buffer.from(frame);
    this.#deps.clock.after(delayMs, () => this.#ports.has(to) && to.sink.send(copy));
  }
}

/** Broadcast and multicast addresses have the lowest bit of their first byte set. */
function isGroup(frame: Buffer, at: number): boolean {
  return ((frame[at] ?? 0) & 1) === 1;
}

function pairOf(first: string, second: string): string {
  return first < second ? `${first}|${second}` : `${second}|${first}`;
}
