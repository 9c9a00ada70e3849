// The lab's network: one virtual switch per segment, with a socket for every NIC.

import path from 'node:path';
import { systemClock } from '#runtime/common/base/clock.ts';
import { startCapture } from '../switch/capture.ts';
import { Switch } from '../switch/switch.ts';
import { openPort, type PortSocket } from '../switch/switch-socket.ts';
import type { SwitchNic } from '../types.ts';
import type { Seat } from './seats.ts';

/** The switch ports of a machine and the NICs that connect to them. */
export interface Cables {
  readonly ports: readonly PortSocket[];
  readonly nics: readonly SwitchNic[];
}

export class LabNetwork {
  readonly switches: readonly Switch[];
  readonly #directory: string;

  constructor(segments: number, directory: string) {
    const deps = { clock: systemClock({ unref: true }), random: Math.random };
    this.switches = Array.from({ length: segments }, () => new Switch(deps));
    this.#directory = directory;
  }

  /** Opens a switch port for each NIC of a machine. @param mtu the MTU of the NICs, in bytes. */
  async cables({ name, cards }: Pick<Seat, 'name' | 'cards'>, mtu?: number): Promise<Cables> {
    const ports: PortSocket[] = [];
    for (const [i, nic] of cards.entries()) {
      const ethernet = this.switches[nic.segment] as Switch;
      ports.push(await openPort(ethernet, name, path.join(this.#directory, `${name}-${i}`)));
    }
    const nics = cards.map(({ mac }, i): SwitchNic => ({ kind: 'switch', mac, mtu, socket: ports[i]?.path ?? '' }));
    return { ports, nics };
  }

  /** Drops all frames between two machines, on every segment. */
  cutBetween(first: string, second: string): void {
    for (const ethernet of this.switches) ethernet.cutBetween(first, second);
  }

  restorePairs(): void {
    for (const ethernet of this.switches) ethernet.restorePairs();
  }

  /** Captures the frames of all segments in one file, until the result is disposed. */
  capture(file: string): Promise<AsyncDisposable> {
    return startCapture(this.switches, file);
  }
}
