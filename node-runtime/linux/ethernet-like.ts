// Decides from sysfs whether a network interface leads to a physical LAN.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** ARPHRD_ETHER of linux/if_arp.h. */
const ETHERNET = '1';
/** These device types sit on a NIC but do not lead to its LAN. */
const TUNNELS = ['vxlan', 'geneve', 'macsec'];

/**
 * True for a NIC, and for any stack of bridges, bonds, teams, VLANs and macvlans on a NIC. False for veth, tunnels,
 * WireGuard, and bridges that connect only virtual machines or containers.
 * @param sysfs replaced in tests
 */
export function isEthernetLike(name: string, sysfs: string = '/sys/class/net'): boolean {
  const folder = path.join(sysfs, name);
  if (existsSync(path.join(folder, 'device'))) return true;
  if (read(folder, 'type') !== ETHERNET) return false;
  if (TUNNELS.some((type) => read(folder, 'uevent').includes(`DEVTYPE=${type}`))) return false;
  // sysfs has a `lower_NAME` link for each underlying interface. The kernel allows 8 levels and no cycles.
  return lowers(folder).some((lower) => isEthernetLike(lower, sysfs));
}

function lowers(folder: string): string[] {
  try {
    return readdirSync(folder).flatMap((entry) => (entry.startsWith('lower_') ? [entry.slice('lower_'.length)] : []));
  } catch {
    return [];
  }
}

function read(folder: string, file: string): string {
  try {
    return readFileSync(path.join(folder, file), 'latin1').trim();
  } catch {
    return '';
  }
}
