// A lab: virtual nodes and heads on an isolated network with its own DHCP server.

import pLimit from 'p-limit';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';
import { type Arch, LAB_CPU } from '../../plan/arch.ts';
import { checkFirmware, type Medium } from '../boot-request.ts';
import { headImage } from '../head/head-image.ts';
import { dnsmasqConfig } from '../infra/dnsmasq-config.ts';
import { startInfra } from '../infra/infra-vm.ts';
import { type LabKernel, labKernel } from '../lab-kernel.ts';
import type { LabSupplies } from '../supplies.ts';
import { kernelFiles } from '../pxe-root.ts';
import type { Firmware, Vm } from '../types.ts';
import { waitForHead, headPrograms, joinHead } from './head-join.ts';
import { Machine } from './machine.ts';
import {
  checkChoices,
  checkJoins,
  type HeadDisks,
  headSpec,
  type MachineChoices,
  memoryOf,
  nodeSpec,
} from './machine-spec.ts';
import { LabNetwork } from './network.ts';
import type { PerName } from './per-name.ts';
import type { LabImage } from './room-image.ts';
import { allSeats, checkNumber, nodeNames, type Seat, seat, segmentsOf, type Wiring } from './seats.ts';
import { packTftpRoot } from './tftp-files.ts';

export interface LabOptions {
  readonly supplies: LabSupplies;
  readonly image: LabImage;
  /** The 32-bit image, if `arch` gives it to any node. */
  readonly image32?: LabImage | undefined;
  readonly wiring: Wiring;
  /** A private directory for the lab's sockets. */
  readonly folder: string;
  readonly firmware: Firmware;
  readonly arch: (name: string) => Arch;
  readonly medium: (name: string) => Medium;
  readonly nicModel: PerName<string>;
  readonly kernel?: string | undefined;
  readonly memory: PerName<number>;
  readonly cpu: PerName<string>;
  readonly cpus: PerName<number>;
  readonly speed: PerName<number>;
  readonly mtu: PerName<number>;
  /** The percentage of the frames to a machine that are dropped. */
  readonly loss: PerName<number>;
  /** The delay of each frame to a machine, in milliseconds. */
  readonly delay: PerName<number>;
  /** A writable disk image for a node. */
  readonly disk: PerName<string>;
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

/** Booting is CPU-bound, so starting more machines at once is no faster on a typical workstation. */
const MAX_CONCURRENT_STARTS = 2;

/** Disposing a lab kills all its machines immediately. */
export class Lab implements AsyncDisposable {
  readonly options: LabOptions;
  readonly #network: LabNetwork;
  readonly #kernel: LabKernel;
  readonly #machines = new Map<string, Machine>();
  readonly #owned = new AsyncDisposableStack();
  readonly #limitStarts = pLimit(MAX_CONCURRENT_STARTS);
  readonly #stop = new AbortController();
  /** The DHCP server's VM. Resolves once the server listens. */
  readonly infra: Promise<Vm>;
  #debian: Promise<HeadDisks> | undefined;

  private constructor(options: LabOptions, kernel: LabKernel) {
    this.options = options;
    this.#kernel = kernel;
    this.#network = new LabNetwork(segmentsOf(options.wiring), options.folder);
    this.infra = this.#limitStarts(() => this.#startInfra());
    this.infra.catch(() => {});
  }

  /** Creates a lab without machines and begins to start its DHCP server. */
  static async open(options: LabOptions): Promise<Lab> {
    const names = nodeNames(options.wiring);
    const kinds = new Map(names.map((name) => [`${options.arch(name)} ${options.medium(name)}`, name]));
    for (const name of kinds.values()) {
      const { image, medium, kernel } = bootChoices(options, name, undefined);
      checkJoins(image, medium);
      if (medium === 'kernel') kernelFiles(image.pxe, '', kernel);
    }
    return new Lab(options, await labKernel(options.supplies));
  }

  /** All machines, including those that are off. */
  get machines(): readonly Machine[] {
    return [...this.#machines.values()];
  }

  get network(): LabNetwork {
    return this.#network;
  }

  /** @throws PlumpError PLUMP_USAGE if no machine has that name. */
  machine(name: string): Machine {
    const found = this.#machines.get(name);
    if (found) return found;
    throw new PlumpError('PLUMP_USAGE', `there is no machine '${name}' in the lab`, {
      hint: `machines: ${[...this.#machines.keys()].join(', ') || 'none yet'}`,
    });
  }

  /** Adds machines and waits until all of them are up. */
  async add(addition: Addition): Promise<readonly Machine[]> {
    const { nodes, heads, append = '' } = addition;
    const seats = [...this.#freeSeats('head', heads), ...this.#freeSeats('node', nodes)];
    for (const { kind, name } of seats) {
      if (kind === 'head') continue;
      checkChoices({ ...bootChoices(this.options, name, addition.netboot), append });
      checkFirmware(this.options.arch(name), this.options.firmware);
    }
    if (heads > 0) this.#debian ??= this.#headDisks();
    const added: Machine[] = [];
    for (const slot of seats) added.push(await this.#createMachine(slot, addition));
    await this.start(added);
    return added;
  }

  /** Powers machines on, two at a time, and waits until they are up. Rejects on the first failure. */
  async start(machines: readonly Machine[]): Promise<void> {
    const { supplies } = this.options;
    const signal = AbortSignal.any([this.#stop.signal, supplies.signal]);
    const starting = machines.map((machine) =>
      this.#limitStarts(async () => {
        signal.throwIfAborted();
        await machine.start(signal);
        supplies.notice(`${machine.name} is up after ${machine.upAfter} s`);
      }),
    );
    await Promise.all([this.infra, ...starting]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new PlumpError('PLUMP_STOPPED', 'the lab is stopping'));
    await Promise.all(this.machines.map((machine) => machine[Symbol.asyncDispose]()));
    await this.infra.catch(() => {});
    await this.#owned.disposeAsync();
  }

  async #headDisks(): Promise<HeadDisks> {
    const { supplies, image, folder } = this.options;
    const debian = await headImage(supplies, this.#kernel);
    return { ...debian, programs: await headPrograms(supplies, image, folder) };
  }

  #freeSeats(kind: Seat['kind'], count: number): Seat[] {
    const taken = this.machines.filter((machine) => machine.seat.kind === kind).length;
    checkNumber(kind, taken + count);
    return Array.from({ length: count }, (_, i) => seat(kind, taken + i + 1, this.options.wiring));
  }

  async #createMachine(slot: Seat, { append = '', noJoin = false, netboot }: Addition): Promise<Machine> {
    const { ports, nics: cables } = await this.#network.cables(slot, this.options.mtu(slot.name));
    const link = { loss: (this.options.loss(slot.name) ?? 0) / 100, delayMs: this.options.delay(slot.name) ?? 0 };
    for (const port of ports) port.fault(link);
    const model = slot.kind === 'node' ? this.options.nicModel(slot.name) : undefined;
    const nics = model === undefined ? cables : cables.map((nic) => ({ ...nic, model }));
    const { image, supplies } = this.options;
    const choices = this.#choices(slot, append, slot.kind === 'node' ? netboot : undefined);
    const debian = slot.kind === 'head' ? (this.#debian as Promise<HeadDisks>) : undefined;
    const lacksKey = Boolean(netboot) || /\bplumpos\.join=(\s|$)/.test(append);
    const machine = new Machine({
      seat: slot,
      ports,
      tools: supplies.qemu,
      speed: this.options.speed(slot.name) ?? 1,
      stranger: lacksKey || /\bplumpos\.join=/.test(append),
      spec: async () => (debian ? headSpec(slot, nics, await debian, choices) : nodeSpec(slot, nics, choices)),
      arrive: async (vm, watch, signal) => {
        if (debian && noJoin) return await waitForHead(vm, signal);
        if (debian) await joinHead(vm, image, signal);
        await watch.until(lacksKey && !debian ? 'ready' : 'joined', signal);
      },
    });
    this.#machines.set(slot.name, machine);
    return machine;
  }

  #choices(slot: Seat, append: string, netboot: string | undefined): MachineChoices {
    const { arch, memory, cpu, cpus, disk, supplies, lifeSeconds } = this.options;
    const { name } = slot;
    const boot = bootChoices(this.options, name, netboot);
    return {
      ...boot,
      memoryMB: memoryOf(slot, memory(name), boot),
      cpu: cpu(name) ?? LAB_CPU[slot.kind === 'node' ? arch(name) : 'amd64'],
      cpus: cpus(name),
      disk: disk(name),
      accel: supplies.accel,
      timeLimitSeconds: lifeSeconds,
      append,
    };
  }

  async #startInfra(): Promise<Vm> {
    const { supplies, folder, wiring, medium, image, lifeSeconds } = this.options;
    const segments = segmentsOf(wiring);
    const cards = Array.from({ length: segments }, (_, k) => ({ mac: `52:54:00:79:00:0${k}`, segment: k }));
    const { ports, nics } = await this.#network.cables({ name: 'room', cards });
    for (const port of ports) this.#owned.use(port);
    const tftp = nodeNames(wiring).some((name) => medium(name) === 'pxe');
    const files = path.join(folder, 'tftp.squashfs');
    if (tftp) await packTftpRoot(supplies, image.pxe, `plumpos.join=${image.join}`, files);
    const example = tftp ? await readFile(path.join(image.pxe, 'dnsmasq.conf.example'), 'utf8') : undefined;
    const dnsmasq = dnsmasqConfig({ segments, seats: allSeats(wiring), example });
    const parts = { kernel: this.#kernel, dnsmasq, nics, folder, timeLimitSeconds: lifeSeconds };
    return this.#owned.use(await startInfra(supplies, tftp ? { ...parts, files } : parts));
  }
}

/** Returns what a machine boots, and how. `--kernel` names a kernel of the 64-bit image. */
function bootChoices(
  options: LabOptions,
  name: string,
  netboot: string | undefined,
): Pick<MachineChoices, 'image' | 'firmware' | 'medium' | 'kernel'> {
  const { image, image32, kernel } = options;
  const firmware = (['bios', 'uefi', 'secureboot'] as const).find((known) => known === netboot) ?? options.firmware;
  const medium = netboot ? 'pxe' : options.medium(name);
  return image32 && options.arch(name) === 'i586'
    ? { image: image32, firmware, medium }
    : { image, firmware, medium, kernel };
}
