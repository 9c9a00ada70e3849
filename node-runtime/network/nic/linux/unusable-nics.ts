// Finds NICs in sysfs that are present but cannot be used, so that `plumpos status` can name them.
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { readText } from '../../../system/linux/files/read-text.ts';

/**
 * Lists the wired NICs that have a carrier but no IPv4 address. A NIC counts as addressed when a bridge, bond or VLAN
 * on top of it has an address.
 * @param addressed the names of all interfaces that have an IPv4 address
 */
export function unaddressedNics(addressed: readonly string[], sysfs: string = '/sys/class/net'): string[] {
  const isAddressed = (name: string): boolean =>
    addressed.includes(name) ||
    entries(path.join(sysfs, name)).some(
      (entry) => entry.startsWith('upper_') && isAddressed(entry.slice('upper_'.length)),
    );
  return entries(sysfs).filter((name) => {
    const file = (entry: string) => path.join(sysfs, name, entry);
    const isWired = existsSync(file('device')) && !existsSync(file('phy80211'));
    return isWired && readText(file('carrier')).trim() === '1' && !isAddressed(name);
  });
}

const ETHERNET_CLASS = '0x0200';
/** Wi-Fi cards have the PCI class of "other network controllers". */
export const WIFI_CLASS = '0x0280';

/**
 * Lists the PCI IDs (`vendor:device`) of Ethernet controllers that no driver is bound to. This includes a chip revision
 * that its driver rejects when it probes the device.
 */
export function driverlessNics(sysfs: string = '/sys/bus/pci/devices', pciClass = ETHERNET_CLASS): string[] {
  const ids = entries(sysfs).flatMap((slot) => {
    const read = (file: string) => readText(path.join(sysfs, slot, file)).trim();
    if (!read('class').startsWith(pciClass) || existsSync(path.join(sysfs, slot, 'driver'))) return [];
    return [`${read('vendor')}:${read('device')}`.replaceAll('0x', '')];
  });
  return [...new Set(ids)];
}

/** Returns no entries for a directory that does not exist, because a device can disappear at any time. */
function entries(directory: string): string[] {
  try {
    return readdirSync(directory).toSorted();
  } catch {
    return [];
  }
}
