// Runs the machines of a lab as virtual PCs in QEMU, on switches inside this process.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { LAB_CPU } from '../../plan/arch.ts';
import { checkFirmware } from '../boot-request.ts';
import { headImage } from '../head/head-image.ts';
import { dnsmasqConfig } from '../infra/dnsmasq-config.ts';
import { startInfra } from '../infra/infra-vm.ts';
import { type LabKernel, labKernel } from '../lab-kernel.ts';
import { kernelFiles } from '../pxe-root.ts';
import { startVm } from '../qemu.ts';
import type { PortSocket } from '../switch/switch-socket.ts';
import type { Vm } from '../types.ts';
import { headPrograms } from './head-join.ts';
import type { LabPc, Machine, PowerOn } from './machine.ts';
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
import type { Addition, LabOptions, LabPlatform } from './platform.ts';
import { nodeNames, type Seat, segmentsOf } from './seats.ts';
import { slowDown } from './slow-down.ts';
import { packTftpRoot } from './tftp-files.ts';

export class VirtualPlatform implements LabPlatform {
  /** Booting is CPU-bound, so starting more machines at once is no faster on a typical workstation. */
  readonly maxConcurrentStarts = 2;
  readonly server: Promise<Vm>;
  readonly network: LabNetwork;
  readonly #options: LabOptions;
  readonly #kernel: LabKernel;
  readonly #owned = new AsyncDisposableStack();
  /** The switch ports of each machine, one per NIC. */
  readonly #ports = new Map<string, readonly PortSocket[]>();
  /** The latest VM of each machine. */
  readonly #vms = new Map<string, Vm>();
  #debian: Promise<HeadDisks> | undefined;

  private constructor(options: LabOptions, kernel: LabKernel) {
    this.#options = options;
    this.#kernel = kernel;
    this.network = new LabNetwork(segmentsOf(options.wiring), options.folder);
    this.server = this.#startInfra();
    this.server.catch(() => {});
  }

  /** Begins to start the DHCP server. */
  static async open(options: LabOptions): Promise<VirtualPlatform> {
    const names = nodeNames(options.wiring);
    const kinds = new Map(names.map((name) => [`${options.arch(name)} ${options.medium(name)}`, name]));
    for (const name of kinds.values()) {
      const { image, medium, kernel } = bootChoices(options, name, undefined);
      checkJoins(image, medium);
      if (medium === 'kernel') kernelFiles(image.pxe, '', kernel);
    }
    return new VirtualPlatform(options, await labKernel(options.supplies));
  }

  check(seats: readonly Seat[], { append = '', netboot }: Addition): void {
    for (const { kind, name } of seats) {
      if (kind === 'head') continue;
      checkChoices({ ...bootChoices(this.#options, name, netboot), append });
      checkFirmware(this.#options.arch(name), this.#options.firmware);
    }
  }

  async install(slot: Seat, { append = '', netboot }: Addition): Promise<PowerOn> {
    const { mtu, loss, delay, nicModel, supplies } = this.#options;
    const { kind, name } = slot;
    const { ports, nics: cables } = await this.network.cables(slot, mtu(name));
    this.#ports.set(name, ports);
    for (const port of ports) this.#owned.use(port).fault({ loss: (loss(name) ?? 0) / 100, delayMs: delay(name) ?? 0 });
    const model = kind === 'node' ? nicModel(name) : undefined;
    const nics = model === undefined ? cables : cables.map((nic) => ({ ...nic, model }));
    const choices = this.#choices(slot, append, kind === 'node' ? netboot : undefined);
    const debian = kind === 'head' ? (this.#debian ??= this.#headDisks()) : undefined;
    return async (speed) => {
      const spec = debian ? headSpec(slot, nics, await debian, choices) : nodeSpec(slot, nics, choices);
      const vm = await startVm(spec, supplies.qemu);
      this.#vms.set(name, vm);
      return asLabPc(vm, speed, kind === 'node');
    };
  }

  async cut(machine: Machine, carrier: boolean): Promise<void> {
    if (carrier) await this.#setLinks(machine, false);
    else for (const port of this.#ports.get(machine.name) ?? []) port.fault({ cut: true });
  }

  async cutBetween(first: readonly Seat[], second: readonly Seat[]): Promise<void> {
    for (const one of first) for (const other of second) this.network.cutBetween(one.name, other.name);
  }

  async mend(machines: readonly Machine[]): Promise<void> {
    this.network.restorePairs();
    for (const machine of machines) {
      for (const port of this.#ports.get(machine.name) ?? []) port.fault({ cut: false });
      await this.#setLinks(machine, true);
    }
  }

  async limitLink(): Promise<void> {
    throw new PlumpError('PLUMP_USAGE', 'lab link needs a native lab', {
      hint: 'start the lab with --native; virtual PCs have lab up --delay and --loss',
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server.catch(() => {});
    await this.#owned.disposeAsync();
  }

  async #setLinks({ name, state, seat }: Machine, up: boolean): Promise<void> {
    if (state === 'off') return;
    for (const i of seat.cards.keys()) await this.#vms.get(name)?.qmp.execute('set_link', { name: `nic${i}`, up });
    // The driver learns of the change by an interrupt. Give it time before the next command reaches the VM.
    await wait(100);
  }

  async #headDisks(): Promise<HeadDisks> {
    const { supplies, image, folder, headKind } = this.#options;
    const debian = await headImage(supplies, this.#kernel, headKind);
    return { ...debian, programs: await headPrograms(supplies, image, folder) };
  }

  #choices(slot: Seat, append: string, netboot: string | undefined): MachineChoices {
    const { arch, memory, cpu, cpus, threads, disk, supplies, lifeSeconds } = this.#options;
    const { name } = slot;
    const boot = bootChoices(this.#options, name, netboot);
    return {
      ...boot,
      memoryMB: memoryOf(slot, memory(name), boot),
      cpu: cpu(name) ?? LAB_CPU[slot.kind === 'node' ? arch(name) : 'amd64'],
      cpus: cpus(name),
      threads: threads(name),
      disk: disk(name),
      accel: supplies.accel,
      timeLimitSeconds: lifeSeconds,
      append,
    };
  }

  async #startInfra(): Promise<Vm> {
    const { supplies, folder, wiring, medium, image, lifeSeconds } = this.#options;
    const segments = segmentsOf(wiring);
    const cards = Array.from({ length: segments }, (_, k) => ({ mac: `52:54:00:79:00:0${k}`, segment: k }));
    const { ports, nics } = await this.network.cables({ name: 'room', cards });
    for (const port of ports) this.#owned.use(port);
    const tftp = nodeNames(wiring).some((name) => medium(name) === 'pxe');
    const files = path.join(folder, 'tftp.squashfs');
    if (tftp) await packTftpRoot(supplies, image.pxe, `plumpos.join=${image.join}`, files);
    const example = tftp ? await readFile(path.join(image.pxe, 'dnsmasq.conf.example'), 'utf8') : undefined;
    const dnsmasq = dnsmasqConfig(wiring, example);
    const parts = { kernel: this.#kernel, dnsmasq, nics, folder, timeLimitSeconds: lifeSeconds };
    return this.#owned.use(await startInfra(supplies, tftp ? { ...parts, files } : parts));
  }
}

/**
 * A kernel panics if it is stopped during its test of the timer, and only arguments can turn that test off. A node may
 * boot from a medium with its own arguments, so it runs at full speed until its initrd has started.
 */
function asLabPc(vm: Vm, speed: number, isNode: boolean): LabPc {
  let slow: Disposable | undefined;
  let [wanted, mayStop] = [speed, !isNode];
  const throttle = (fraction: number) => {
    wanted = fraction;
    slow?.[Symbol.dispose]();
    slow = mayStop && fraction < 1 ? slowDown(vm.pid, fraction) : undefined;
  };
  const lines = vm.console.onLine((line) => {
    if (mayStop || !line.endsWith('plumpos: initrd')) return;
    mayStop = true;
    throttle(wanted);
  });
  throttle(speed);
  return {
    ...vm,
    throttle: async (fraction) => throttle(fraction),
    pressPowerButton: async () => void (await vm.qmp.execute('system_powerdown')),
    async [Symbol.asyncDispose]() {
      lines[Symbol.dispose]();
      throttle(1);
      await vm[Symbol.asyncDispose]();
    },
  };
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
