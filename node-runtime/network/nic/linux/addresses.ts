// Sets and reads the IPv4 addresses and routes of a NIC with `ip`.
import { writeFileSync } from 'node:fs';
import type { DhcpRoute } from '../../../common/model/net/dhcp.ts';
import type { RunCommand } from '../../../system/linux/process/run-command.ts';

export interface AddressSetting {
  readonly address: string;
  readonly prefix: number;
  /** The lifetime in seconds, or Infinity. The kernel removes the address afterwards, even if the agent is dead. */
  readonly seconds: number;
  readonly routes: readonly DhcpRoute[];
  /** The metric of the routes. The lowest wins, so that the default routes of several NICs do not conflict. */
  readonly metric: number;
  readonly mtu?: number;
}

/** An address as the kernel reports it. */
export interface KernelAddress {
  readonly address: string;
  readonly prefix: number;
  /** True if the address has a finite lifetime, which means that it came from a lease. */
  readonly leased: boolean;
}

/**
 * Sets an address and its routes. Setting the same address again extends its lifetime.
 * @throws PlumpError PLUMP_TOOL if the address cannot be set
 */
export async function setAddress(run: RunCommand, nic: string, setting: AddressSetting): Promise<void> {
  const { address, prefix, seconds, routes, metric, mtu } = setting;
  const lifetime = Number.isFinite(seconds) ? String(Math.max(1, Math.floor(seconds))) : 'forever';
  const life = ['valid_lft', lifetime, 'preferred_lft', lifetime];
  await run('ip', ['addr', 'replace', `${address}/${prefix}`, 'brd', '+', 'dev', nic, ...life]);
  const lines = [
    ...(mtu === undefined ? [] : [`link set ${nic} mtu ${mtu}`]),
    ...routes.map(({ to, via }) =>
      via === '0.0.0.0'
        ? `route replace ${to} dev ${nic} metric ${metric}`
        : `route replace ${to} via ${via} dev ${nic} metric ${metric} onlink`,
    ),
  ];
  if (lines.length === 0) return;
  // A server may send invalid routes, and a NIC may reject an MTU. The other settings still apply.
  await run('ip', ['-force', '-batch', '-'], { input: `${lines.join('\n')}\n` }).catch(() => {});
}

/** Removes an address. The kernel removes its routes with it. */
export async function removeAddress(run: RunCommand, nic: string, address: string, prefix: number): Promise<void> {
  await run('ip', ['addr', 'del', `${address}/${prefix}`, 'dev', nic]).catch(() => {
    // The address is already gone: it expired, or its NIC was removed.
  });
}

/** Lists the IPv4 addresses of a NIC. */
export async function readAddresses(run: RunCommand, nic: string): Promise<KernelAddress[]> {
  const shown: unknown = JSON.parse(await run('ip', ['-j', '-4', 'addr', 'show', 'dev', nic]));
  const [link] = shown as { addr_info?: { local: string; prefixlen: number; dynamic?: boolean }[] }[];
  return (link?.addr_info ?? []).map(({ local, prefixlen, dynamic }) => ({
    address: local,
    prefix: prefixlen,
    leased: dynamic === true,
  }));
}

export async function linkUp(run: RunCommand, nic: string): Promise<void> {
  await run('ip', ['link', 'set', nic, 'up']);
}

/**
 * Prepares for several NICs on one segment: replies may arrive on any NIC, and each NIC answers ARP requests only for
 * its own address.
 */
export function applySysctls(nic: string): void {
  const settings = { rp_filter: '0', arp_ignore: '1', arp_announce: '2' };
  for (const where of ['all', nic]) {
    for (const [name, value] of Object.entries(settings)) {
      try {
        writeFileSync(`/proc/sys/net/ipv4/conf/${where}/${name}`, value);
      } catch {
        // The NIC has just disappeared.
      }
    }
  }
}
