// Builds the QEMU command line for a VM specification.

import { deviceArgs, type Chipset, driveParts, nicParts } from './devices.ts';
import type { Share, VmSpec, VmTools } from './types.ts';

/** Extra file descriptors that QEMU inherits: two sockets to this process and two unlinked files. */
export const FD = { qmp: 3, channel: 4, variables: 5, initrd: 6 } as const;

/** Linux keeps 2,048 pages ready for the command channel's device, which a real PC lacks. A VM gets them on top. */
export const CHANNEL_MB = 8;

const fdPath = (fd: number) => `/proc/self/fd/${fd}`;

/** Returns QEMU's arguments. Pure. */
export function commandLine(spec: VmSpec, tools: Pick<VmTools, 'path'>): string[] {
  const chipset: Chipset = spec.firmware === 'bios' ? 'pc' : 'q35';
  return [
    ...basics(spec),
    ...firmwareArgs(spec, tools),
    ...sockets(),
    ...(spec.drives.some((drive) => drive.kind === 'usb') ? ['-device', 'qemu-xhci,id=xhci'] : []),
    ...spec.drives.flatMap((drive, index) => deviceArgs(driveParts(drive, index, chipset))),
    ...spec.nics.flatMap((nic, index) => deviceArgs(nicParts(nic, index))),
    ...(spec.shares ?? []).flatMap(shareArgs),
    ...(spec.hardware ?? []),
    ...kernelArgs(spec),
  ];
}

const args = (...all: string[]) => all;

/** With `-nodefaults`, the VM has only a screen, a keyboard, one serial port and the devices in the spec. */
function basics(spec: VmSpec): string[] {
  return [
    ...args('-name', spec.name, '-nodefaults', '-no-user-config', '-display', 'none', '-device', 'VGA'),
    // V8 needs a large translation cache. With 64 MB its code was retranslated and a migration took ten times longer.
    ...args('-accel', spec.accel === 'kvm' ? 'kvm' : 'tcg,thread=multi,tb-size=512'),
    ...args(
      '-m',
      String(spec.memoryMB + CHANNEL_MB),
      '-cpu',
      spec.cpu ?? 'qemu64',
      '-smp',
      `${spec.cpus ?? 1}${spec.threads === undefined ? '' : `,sockets=1,threads=${spec.threads}`}`,
      '-rtc',
      'base=utc',
    ),
    ...args('-device', 'vmgenid,guid=auto'),
    ...(spec.noReboot === false ? [] : ['-no-reboot']),
  ];
}

/** This option takes no JSON, so commas in the path are escaped by doubling them. */
function shareArgs({ tag, folder }: Share): string[] {
  const path = folder.replaceAll(',', ',,');
  return [
    ...args('-fsdev', `local,id=fs-${tag},path=${path},security_model=none,readonly=on`),
    ...args('-device', `virtio-9p-pci,fsdev=fs-${tag},mount_tag=${tag}`),
  ];
}

function sockets(): string[] {
  return [
    ...args('-chardev', 'stdio,id=console,signal=off', '-serial', 'chardev:console'),
    ...args('-chardev', `socket,id=qmp,fd=${FD.qmp}`, '-mon', 'chardev=qmp,mode=control'),
    ...args('-chardev', `socket,id=lab,fd=${FD.channel}`, '-device', 'virtio-serial-pci,id=serial0'),
    ...args('-device', 'virtserialport,bus=serial0.0,chardev=lab,name=plumpos.lab'),
  ];
}

/** Files of Debian's package ovmf. */
export const OVMF = {
  uefi: { code: 'usr/share/OVMF/OVMF_CODE_4M.fd', variables: 'usr/share/OVMF/OVMF_VARS_4M.fd' },
  secureboot: { code: 'usr/share/OVMF/OVMF_CODE_4M.secboot.fd', variables: 'usr/share/OVMF/OVMF_VARS_4M.ms.fd' },
} as const;

/** Secure Boot needs SMM, or the guest could rewrite the variables that hold the keys. */
function firmwareArgs(spec: VmSpec, tools: Pick<VmTools, 'path'>): string[] {
  if (spec.firmware === 'bios') return ['-machine', 'pc'];
  const flash = (node: string, filename: string, readonly: boolean) => [
    '-blockdev',
    JSON.stringify({ driver: 'file', 'node-name': node, filename, 'read-only': readonly }),
  ];
  const secure = spec.firmware === 'secureboot';
  return [
    ...flash('code', tools.path(OVMF[spec.firmware].code), true),
    ...flash('variables', fdPath(FD.variables), false),
    ...args('-machine', `q35,pflash0=code,pflash1=variables${secure ? ',smm=on' : ''}`),
    // OVMF boots from the network only if it has a source of random numbers.
    ...args('-device', 'virtio-rng-pci'),
    ...(secure ? ['-global', 'driver=cfi.pflash01,property=secure,value=on'] : []),
  ];
}

/** QEMU accepts only one initrd, so qemu.ts concatenates them. */
function kernelArgs(spec: VmSpec): string[] {
  if (spec.kernel === undefined) return [];
  const initrd = spec.kernel.initrds.length === 0 ? [] : args('-initrd', fdPath(FD.initrd));
  return [...args('-kernel', spec.kernel.vmlinuz, '-append', spec.kernel.append), ...initrd];
}

/** Formats a command line for an error message, with any join code redacted. */
export function shownCommand(command: readonly string[]): string {
  return command.join(' ').replaceAll(/(plumpos\.join=)\S+/g, '$1…');
}
