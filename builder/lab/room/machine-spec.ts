// Validates the options of lab machines and turns them into VM specifications.

import { PlumpError } from '#runtime/common/base/errors.ts';
import { MIN_RAM_MB } from '#runtime/common/model/manifest.ts';
import type { HeadImage } from '../head/head-image.ts';
import { MASKED_UNITS } from '../head/packages.ts';
import type { Medium } from '../boot-request.ts';
import { guestArguments } from '../guest-arguments.ts';
import { kernelFiles } from '../pxe-root.ts';
import type { DirectKernel, Drive, Firmware, SwitchNic, VmSpec } from '../types.ts';
import type { LabImage } from './room-image.ts';
import type { Seat } from './seats.ts';

/** The options of one machine, including those that the whole lab shares. */
export interface MachineChoices {
  readonly image: LabImage;
  readonly firmware: Firmware;
  readonly medium: Medium;
  /** The kernel to boot. Defaults to the first kernel of the image. */
  readonly kernel?: string | undefined;
  readonly memoryMB: number;
  readonly cpu?: string | undefined;
  readonly cpus?: number | undefined;
  readonly threads?: number | undefined;
  /** A disk image. Nodes only. */
  readonly disk?: string | undefined;
  readonly accel: 'tcg' | 'kvm';
  /** Additional kernel arguments. Only for nodes with the medium `kernel`. */
  readonly append: string;
  readonly timeLimitSeconds: number;
}

const usage = (message: string, hint: string) => new PlumpError('PLUMP_USAGE', message, { hint });

/** @throws PlumpError PLUMP_USAGE for incompatible options. */
export function checkChoices({
  firmware,
  medium,
  kernel,
  append,
}: Pick<MachineChoices, 'firmware' | 'medium' | 'kernel' | 'append'>): void {
  if (medium === 'kernel' && firmware === 'secureboot')
    throw usage('Secure Boot needs a signed boot loader, and --medium kernel has none', 'choose --medium cd');
  if (kernel !== undefined && medium !== 'kernel')
    throw usage(
      `--kernel ${kernel} cannot be chosen at the menu of --medium ${medium}`,
      'leave --medium out; the first kernel of the build is the default of every menu',
    );
  if (append !== '' && medium !== 'kernel')
    throw usage(`--append does not reach nodes that start from --medium ${medium}`, 'leave --medium out');
}

/** @throws PlumpError PLUMP_KEY for nodes that would wait for a join code. */
export function checkJoins({ iso, joinInIso }: LabImage, medium: Medium): void {
  if (joinInIso || medium === 'kernel' || medium === 'pxe') return;
  throw new PlumpError(
    'PLUMP_KEY',
    `${iso} holds no cluster secret, so nodes that boot from it cannot join automatically`,
    {
      hint: `choose a medium other than ${medium}, or build without --no-key`,
    },
  );
}

const DEFAULT_MB = { node: 256, head: 768 } as const;

/**
 * Returns the RAM of a machine in MB: the requested amount or a sufficient default.
 * @throws PlumpError PLUMP_USAGE if a node would have too little RAM for its firmware.
 */
export function memoryOf(
  { kind, name }: Pick<Seat, 'kind' | 'name'>,
  requested: number | undefined,
  { firmware, medium }: Pick<MachineChoices, 'firmware' | 'medium'>,
): number {
  const uefi = kind === 'node' && firmware !== 'bios';
  if (requested === undefined) return uefi ? MIN_RAM_MB.uefi : DEFAULT_MB[kind];
  if (uefi && medium !== 'kernel' && requested < MIN_RAM_MB.uefi)
    throw usage(
      `${name} does not get past its UEFI firmware with ${requested} MB`,
      `give it ${MIN_RAM_MB.uefi} or more`,
    );
  return requested;
}

/** Returns the VM of a node. Reads the TFTP root and this machine's clock source. */
export function nodeSpec(seat: Seat, nics: readonly SwitchNic[], choices: MachineChoices): VmSpec {
  const { image, firmware, medium, memoryMB, cpu, cpus, threads, accel, timeLimitSeconds } = choices;
  const base = { name: seat.name, memoryMB, firmware, cpu: cpu ?? 'qemu64', cpus, threads, accel, timeLimitSeconds };
  const disks: readonly Drive[] =
    choices.disk === undefined ? [] : [{ kind: 'disk', file: choices.disk, readonly: false }];
  if (medium === 'kernel') {
    const append = [
      `plumpos.join=${image.join}`,
      `plumpos.hostname=${seat.name}`,
      guestArguments(accel),
      choices.append,
    ];
    const kernel = kernelFiles(image.pxe, append.join(' ').trim(), choices.kernel);
    return { ...base, drives: disks, nics, kernel };
  }
  if (medium === 'pxe')
    return { ...base, drives: disks, nics: nics.map((nic, i) => (i === 0 ? bootNic(nic, firmware) : nic)) };
  const kind = medium === 'usb' ? 'usb' : 'cdrom';
  const hardware = medium === 'usb' ? emptyDrives(firmware) : undefined;
  return { ...base, drives: [{ kind, file: image.iso, readonly: true, bootIndex: 0 }, ...disks], nics, hardware };
}

/** An office PC that boots from a stick has an empty DVD drive and an empty card reader. */
function emptyDrives(firmware: Firmware): string[] {
  const devices = [`ide-cd,bus=ide.${firmware === 'bios' ? 1 : 2}`, 'usb-storage,bus=xhci.0,drive=card,removable=on'];
  return ['-drive', 'if=none,id=card', ...devices.flatMap((device) => ['-device', device])];
}

/** UEFI has its own driver for the NIC. The boot ROM is an unsigned iPXE, which cannot start a signed kernel. */
function bootNic(nic: SwitchNic, firmware: Firmware): SwitchNic {
  return { ...nic, bootIndex: 0, rom: firmware === 'bios' };
}

const HEAD_ARGS =
  'console=ttyS0 quiet net.ifnames=0 random.trust_cpu=on panic=10 systemd.show_status=false systemd.ssh_auto=no';

/** The files that the lab's heads boot from. */
export interface HeadDisks extends HeadImage {
  /** A squashfs of head.tar.zst's contents. */
  readonly programs: string;
}

/** Returns the VM of a head. Its disks are the three Debian layers and the PlumpOS programs. */
export function headSpec(seat: Seat, nics: readonly SwitchNic[], debian: HeadDisks, choices: MachineChoices): VmSpec {
  const { memoryMB, cpu, cpus, threads, accel, timeLimitSeconds } = choices;
  return {
    name: seat.name,
    memoryMB,
    firmware: 'bios',
    cpu: cpu ?? 'qemu64',
    cpus,
    threads,
    accel,
    drives: [...debian.layers, debian.programs].map(disk),
    nics,
    kernel: debianKernel(debian, seat.name, accel),
    timeLimitSeconds,
  };
}

/** Returns the kernel and arguments for the lab's Debian, which expects its layers on the first disks. */
export function debianKernel(
  { vmlinuz, initrd }: HeadImage,
  name: string,
  accel: MachineChoices['accel'],
): DirectKernel {
  const masks = MASKED_UNITS.map((unit) => `systemd.mask=${unit}`);
  const append = [HEAD_ARGS, guestArguments(accel), `plumpos.hostname=${name}`, ...masks].join(' ');
  return { vmlinuz, initrds: [initrd], append };
}

export function disk(file: string): Drive {
  return { kind: 'disk', bus: 'virtio', file, readonly: true };
}
