// What a lab needs from the technique that runs its machines: QEMU, or containers on this kernel.

import type { Arch } from '../../plan/arch.ts';
import type { Medium } from '../boot-request.ts';
import type { HeadKind } from '../head/packages.ts';
import type { LabSupplies } from '../supplies.ts';
import type { Firmware, Pc } from '../types.ts';
import type { LinkLimits } from './link-limits.ts';
import type { Machine, PowerOn } from './machine.ts';
import type { PerName } from './per-name.ts';
import type { LabImage } from './room-image.ts';
import type { Seat, Wiring } from './seats.ts';

/** The settings that can differ per machine. */
export interface PerMachine {
  readonly arch: (name: string) => Arch;
  readonly medium: (name: string) => Medium;
  readonly nicModel: PerName<string>;
  readonly memory: PerName<number>;
  readonly cpu: PerName<string>;
  readonly cpus: PerName<number>;
  /** How many of its CPUs share a core. */
  readonly threads: PerName<number>;
  readonly speed: PerName<number>;
  readonly mtu: PerName<number>;
  /** The percentage of the frames to a machine that are dropped. */
  readonly loss: PerName<number>;
  /** The delay of each frame to a machine, in milliseconds. */
  readonly delay: PerName<number>;
  /** A writable disk image for a node. */
  readonly disk: PerName<string>;
}

export interface LabOptions extends PerMachine {
  readonly supplies: LabSupplies;
  readonly image: LabImage;
  /** The 32-bit image, if `arch` gives it to any node. */
  readonly image32?: LabImage | undefined;
  readonly headKind?: HeadKind | undefined;
  readonly wiring: Wiring;
  /** A private directory for the lab's sockets. */
  readonly folder: string;
  readonly firmware: Firmware;
  readonly kernel?: string | undefined;
  /** Every VM is killed after this time. */
  readonly lifeSeconds: number;
}

/** Machines to add. */
export interface Addition {
  readonly nodes: number;
  readonly heads: number;
  /** Boot the heads without joining them. */
  readonly noJoin?: boolean;
  /** Additional kernel arguments for the nodes. A plumpos.join= here overrides the lab's join code. */
  readonly append?: string;
  /** A firmware with which the nodes boot from a server that the lab does not run. They then wait for a key. */
  readonly netboot?: string;
}

/** The caller disposes the machines before their platform. */
export interface LabPlatform extends AsyncDisposable {
  readonly maxConcurrentStarts: number;
  /** The machine of the DHCP server. Resolves once the server listens. */
  readonly server: Promise<Pc>;
  /** @throws PlumpError PLUMP_USAGE if these machines cannot be added in this way. */
  check(seats: readonly Seat[], addition: Addition): void;
  /** Prepares a new machine, and returns the function that powers it on. */
  install(seat: Seat, addition: Addition): Promise<PowerOn>;
  /** Disconnects a machine. With `carrier` its NICs lose their link; otherwise the switch silently drops its frames. */
  cut(machine: Machine, carrier: boolean): Promise<void>;
  /** Drops all frames between the two groups. */
  cutBetween(first: readonly Seat[], second: readonly Seat[]): Promise<void>;
  /** Undoes every cut. The loss and the delay that the lab was started with remain. */
  mend(machines: readonly Machine[]): Promise<void>;
  /** Replaces the limits of a machine's links. @throws PlumpError PLUMP_USAGE if this platform has none. */
  limitLink(machine: Machine, limits: LinkLimits | undefined): Promise<void>;
}
