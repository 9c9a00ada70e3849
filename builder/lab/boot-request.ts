// Validates the options of `plumpos boot` and turns them into a VM specification.

import { PlumpError } from '#runtime/common/base/errors.ts';
import { MIN_RAM_MB } from '#runtime/common/model/manifest.ts';
import type { Arch } from '../plan/arch.ts';
import type { Drive, Firmware, InitrdPart, Nic, SwitchNic, VmSpec } from './types.ts';

/** The boot medium. With `kernel`, QEMU loads the kernel directly, without a boot loader. */
export type Medium = 'cd' | 'usb' | 'pxe' | 'kernel';

export interface BootRequest {
  readonly iso: string;
  /** TFTP root that was built with the image; used by `pxe` and `kernel` only. */
  readonly pxe: string;
  readonly firmware: Firmware;
  readonly medium: Medium;
  readonly memoryMB: number;
  readonly nics: number;
  /** These replace the NICs on networks of their own. */
  readonly cables?: readonly SwitchNic[];
  readonly nicModel: string;
  readonly cpu: string | undefined;
  readonly noDhcp: boolean;
  /** Name of the kernel to start; the first of the menu unless given. */
  readonly kernel?: string | undefined;
  /** Kernel arguments in addition to those of the image. */
  readonly append: string;
  readonly accel: 'tcg' | 'kvm';
  /** Additional disks. */
  readonly disks?: readonly Drive[];
  readonly hardware?: VmSpec['hardware'];
  /** The image of a stick that has the ISO or its files, for the medium `usb`. */
  readonly stick?: string;
  readonly timeLimitSeconds: number;
}

/** The files for a network boot. */
export interface ServedFiles {
  /** The directory to serve over TFTP. */
  readonly root: string;
}

/** A kernel with its initrds and all its arguments, for the medium `kernel`. */
export interface KernelFiles {
  readonly vmlinuz: string;
  readonly initrds: readonly InitrdPart[];
  readonly append: string;
}

const usage = (message: string, hint: string) => new PlumpError('PLUMP_USAGE', message, { hint });

/** @throws PlumpError PLUMP_USAGE for a combination that cannot work. */
export function checkBootRequest(request: BootRequest): void {
  const { firmware, medium, append, noDhcp } = request;
  const fromDisc = medium === 'cd' || medium === 'usb';
  if (request.kernel !== undefined && firmware !== 'bios' && fromDisc)
    throw usage(`--kernel cannot be typed at GRUB's menu (--firmware ${firmware}, --medium ${medium})`, WHERE_APPEND);
  if (append !== '' && firmware !== 'bios' && fromDisc)
    throw usage(`--append cannot be typed at GRUB's menu (--firmware ${firmware}, --medium ${medium})`, WHERE_APPEND);
  if (append !== '' && /[^\x20-\x7e]/.test(append)) throw usage('--append takes plain ASCII only', WHERE_APPEND);
  if (noDhcp && medium === 'pxe')
    throw usage('a network boot needs DHCP: --no-dhcp and --medium pxe exclude each other', 'choose another medium');
  if (firmware === 'secureboot' && medium === 'kernel')
    throw usage('Secure Boot needs a signed boot loader, and --medium kernel has none', 'choose --medium cd');
  const minMB = medium === 'kernel' ? UEFI_MIN_MB : MIN_RAM_MB.uefi;
  if (firmware !== 'bios' && request.memoryMB < minMB)
    throw usage(
      `with ${request.memoryMB} MB the virtual PC does not get past its UEFI firmware and menu`,
      `give it ${minMB} or more`,
    );
  if (medium === 'pxe' && request.nics < 1) throw usage('a network boot needs a NIC', 'give --nics 1 or more');
}

/** @throws PlumpError PLUMP_USAGE if the firmware cannot start an image of this architecture. */
export function checkFirmware(arch: Arch, firmware: Firmware): void {
  if (arch === 'i586' && firmware !== 'bios')
    throw usage(`the 32-bit image does not boot with --firmware ${firmware}`, 'it needs --firmware bios');
}

/** With less RAM, OVMF leaves the screen black. */
const UEFI_MIN_MB = 112;
const WHERE_APPEND = 'it works with --firmware bios, with --medium pxe and with --medium kernel';

/** Returns the VM for a request. Pure. */
export function bootSpec(request: BootRequest, files: Partial<ServedFiles> & { kernel?: KernelFiles }): VmSpec {
  const disc: Drive = {
    kind: request.medium === 'usb' ? 'usb' : 'cdrom',
    file: request.stick ?? request.iso,
    readonly: true,
    bootIndex: 0,
  };
  const fromDisc = request.medium === 'cd' || request.medium === 'usb';
  return {
    name: 'plumpos-boot',
    memoryMB: request.memoryMB,
    firmware: request.firmware,
    cpu: request.cpu,
    accel: request.accel,
    drives: [...(fromDisc ? [disc] : []), ...(request.disks ?? [])],
    nics:
      request.cables?.map((nic) => ({ ...nic, model: request.nicModel })) ??
      Array.from({ length: request.nics }, (_, index) => bootNic(request, index, files.root)),
    timeLimitSeconds: request.timeLimitSeconds,
    ...(request.hardware && { hardware: request.hardware }),
    ...(files.kernel === undefined ? {} : { kernel: files.kernel }),
  };
}

/** Each NIC is on a separate network, as in a lab with several segments. */
function bootNic(request: BootRequest, index: number, tftp: string | undefined): Nic {
  const device = { mac: `52:54:00:77:00:${(index + 1).toString(16).padStart(2, '0')}`, model: request.nicModel };
  if (request.noDhcp) return { ...device, kind: 'lonely' };
  const nic = { ...device, kind: 'user', network: `10.77.${index}.0/24` } as const;
  if (request.medium !== 'pxe' || index > 0 || tftp === undefined) return nic;
  // UEFI has its own virtio driver, and a boot ROM would take over the boot.
  const rom = request.firmware === 'bios' || !request.nicModel.startsWith('virtio');
  return { ...nic, tftp, bootFile: BOOT_FILES[request.firmware], bootIndex: 0, rom };
}

/** UEFI uses the same file with and without Secure Boot, as in pxe/dnsmasq.conf.example. */
const BOOT_FILES = { bios: 'plumpos.ipxe', uefi: 'shimx64.efi', secureboot: 'shimx64.efi' } as const;
