// Describes the drives and NICs of a VM as QEMU objects.

import type { Drive, Nic } from './types.ts';

/** The properties of a QEMU object, in the form that both JSON options and QMP accept. */
export type Properties = Readonly<Record<string, unknown>>;

/** What one device adds to a machine: its back end and the devices the guest sees. */
export interface DeviceParts {
  readonly blockdev?: Properties;
  readonly netdev?: Properties;
  readonly devices: readonly Properties[];
}

/** Chipset: `pc` has IDE, `q35` AHCI. */
export type Chipset = 'pc' | 'q35';

/** Returns the QEMU arguments for one device. */
export function deviceArgs(parts: DeviceParts): string[] {
  return [
    ...(parts.blockdev ? ['-blockdev', JSON.stringify(parts.blockdev)] : []),
    ...(parts.netdev ? ['-netdev', JSON.stringify(parts.netdev)] : []),
    ...parts.devices.flatMap((device) => ['-device', JSON.stringify(device)]),
  ];
}

/** A drive: its image as a block node `blk-ID`, and the device in front of it. */
export function driveParts(drive: Drive, index: number, chipset: Chipset): DeviceParts {
  const id = drive.id ?? `${drive.kind}${index}`;
  const blockdev = {
    driver: 'raw',
    'node-name': `blk-${id}`,
    'read-only': drive.readonly,
    file: { driver: 'file', filename: drive.file, 'read-only': drive.readonly },
  };
  const front = { id, drive: `blk-${id}`, ...(drive.bootIndex === undefined ? {} : { bootindex: drive.bootIndex }) };
  return { blockdev, devices: [{ ...driveFront(drive, index, chipset), ...front }] };
}

/** The CD drive is alone on the second IDE channel, as in a real PC, so that disks do not slow down its probing. */
function driveFront(drive: Drive, index: number, chipset: Chipset): Properties {
  if (drive.kind === 'usb') return { driver: 'usb-storage', bus: 'xhci.0', removable: true };
  if (drive.kind === 'disk' && drive.bus === 'virtio') return { driver: 'virtio-blk-pci' };
  const driver = drive.kind === 'cdrom' ? 'ide-cd' : 'ide-hd';
  if (chipset === 'q35') return { driver, bus: `ide.${index}` };
  return drive.kind === 'cdrom' ? { driver, bus: 'ide.1', unit: 0 } : { driver, bus: 'ide.0', unit: index % 2 };
}

/**
 * Returns the back end `net-ID` and the device of a NIC. The properties also work with QMP's `netdev_add` and
 * `device_add` for hotplugging. Only a boot NIC gets a ROM, because each ROM costs seconds at power-on.
 */
export function nicParts(nic: Nic, index: number): DeviceParts & { readonly netdev: Properties } {
  const id = nic.id ?? `nic${index}`;
  const device = {
    driver: nic.model ?? 'virtio-net-pci',
    id,
    netdev: `net-${id}`,
    mac: nic.mac,
    ...(nic.mtu === undefined ? {} : { host_mtu: nic.mtu }),
    ...(nic.bootIndex === undefined ? {} : { bootindex: nic.bootIndex }),
    ...busProperties(nic),
  };
  return { netdev: { id: `net-${id}`, ...netdevProperties(nic, index) }, devices: [device] };
}

/** An ISA card has no ROM. Its default interrupt belongs to ACPI, so it gets that of the absent second serial port. */
function busProperties(nic: Nic): Properties {
  if (nic.model === 'ne2k_isa') return { irq: 3 };
  return (nic.rom ?? nic.bootIndex !== undefined) ? {} : { romfile: '' };
}

function netdevProperties(nic: Nic, index: number): Properties {
  if (nic.kind === 'switch') return { type: 'stream', server: false, addr: { type: 'unix', path: nic.socket } };
  if (nic.kind === 'lonely') return { type: 'hubport', hubid: index };
  return {
    type: 'user',
    net: nic.network,
    ...(nic.tftp === undefined ? {} : { tftp: nic.tftp }),
    ...(nic.bootFile === undefined ? {} : { bootfile: nic.bootFile }),
  };
}
