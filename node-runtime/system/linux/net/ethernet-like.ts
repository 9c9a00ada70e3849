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
  const directory = path.join(sysfs, name);
  if (existsSync(path.join(directory, 'device'))) return true;
  if (read(directory, 'type') !== ETHERNET) return false;
  if (TUNNELS.some((type) => read(directory, 'uevent').includes(`DEVTYPE=${type}`))) return false;
  // sysfs has a `lower_NAME` link for each underlying interface. The kernel allows 8 levels and no cycles.
  return lowers(directory).some((lower) => isEthernetLike(lower, sysfs));
}

function lowers(directory: string): string[] {
  try {
    return readdirSync(directory).flatMap((entry) =>
      entry.startsWith('lower_') ? [entry.slice('lower_'.length)] : [],
    );
  } catch {
    return [];
  }
}

function read(directory: string, file: string): string {
  try {
    return readFileSync(path.join(directory, file), 'latin1').trim();
  } catch {
    return '';
  }
}
