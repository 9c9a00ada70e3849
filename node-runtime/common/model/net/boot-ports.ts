// The LAN ports that are used only before a PC has joined.
import { type LanPorts, lanPorts } from './ports.ts';

export const BOOT_PORTS = {
  /** UDP: a node waits here for `plumpos admit`, for as long as it has no key. */
  admit: 7910,
  /** TCP: the default port on which `plumpos serve` offers the large files by HTTP. */
  serve: 7911,
  /**
   * UDP: `serve` and each `admit` receive the nodes' answers on the first free one. A firewall does not take an answer
   * to a broadcast for a reply, so it needs fixed ports.
   */
  answers: [7912, 7913, 7914],
} as const;

/** DHCP, TFTP and PXE's second DHCP port. */
const DNSMASQ_PORTS = [67, 69, 4011];

/** The ports through which nodes are admitted and then join. */
export function admitPorts(wireguard?: number): LanPorts {
  return { udp: [...lanPorts(wireguard).udp, ...BOOT_PORTS.answers], tcp: [] };
}

/** The ports through which PCs boot, are admitted and then join. */
export function servePorts(http: number, wireguard?: number): LanPorts {
  return { udp: [...DNSMASQ_PORTS, ...admitPorts(wireguard).udp].toSorted((a, b) => a - b), tcp: [http] };
}
