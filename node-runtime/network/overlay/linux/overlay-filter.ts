// The nftables rules of the overlay's network namespace.
import { hash } from 'node:crypto';
import { BLOCK_PORTS, FILE_PORTS, PORTS } from '../../../common/model/net/ports.ts';
import { OVERLAY_DEVICE } from './wireguard.ts';
import { type Nft, nftProgram } from '../../../system/linux/net/nft.ts';
import type { RunCommand } from '../../../system/linux/process/run-command.ts';

/** The names of the table's sets. Their elements change at run time while the rules stay the same. */
export const FILTER_SETS = {
  /** (interface, address): the address of each job, and the interfaces that its packets may use. */
  jobs: 'jobs',
  /** address -> uid: the owner of each job of this home. */
  owners: 'owners',
  /** (uid, address): the same pairs as a set, because a rule cannot compare the results of two lookups. */
  owned: 'owned',
  /** port -> address: the ports at home that are forwarded to a job. */
  published: 'published',
} as const;

/** The interface through which a job's packets leave the namespace at home. */
export const HOME_EXIT = 'psl0';
/** The protocol number of IPv4 in IPv6, which the tunnels for jobs' packets use. */
const IPIP = 4;

/**
 * Returns the body of the table for `nft -f`.
 * The input chain accepts replies and, from members, gossip, load reports, RPC, images, /mfs, homefs, relays, ping and
 * job tunnels.
 * The forward chain passes only packets with a job's address on that job's interfaces. Its five rules are for a guest's
 * packets to and from its home, for a home's jobs to and from the exit, and for two jobs of one user at their home.
 * Only a host has an address on both a veth and a tunnel. A job can never reach the overlay itself.
 * @param prefix the first four groups of the cluster's IPv6 prefix
 */
function filterRules(prefix: string): string {
  const member = `iifname "${OVERLAY_DEVICE}" ip6 saddr ${prefix}::/64`;
  const [jobs, owners, owned] = [FILTER_SETS.jobs, FILTER_SETS.owners, FILTER_SETS.owned];
  const [fromJob, toJob] = [`iifname . ip saddr @${jobs}`, `oifname . ip daddr @${jobs}`];
  return `
  set ${jobs} { type ifname . ipv4_addr; }
  map ${owners} { type ipv4_addr : mark; }
  set ${owned} { type mark . ipv4_addr; }
  map ${FILTER_SETS.published} { type inet_service : ipv4_addr; }
  chain input {
    type filter hook input priority filter; policy drop;
    iifname "lo" accept
    ct state established,related accept
    ${member} udp dport { ${PORTS.gossip}, ${PORTS.load} } accept
    ${member} tcp dport { ${PORTS.api}, ${PORTS.images}, ${PORTS.mfs}, ${PORTS.relay} } accept
    ${member} tcp dport ${FILE_PORTS.first}-${BLOCK_PORTS.last} accept
    ${member} meta l4proto ${IPIP} accept
    ${member} icmpv6 type echo-request accept
  }
  chain forward {
    type filter hook forward priority filter; policy drop;
    ${fromJob} iifname "v*" oifname "pj*" oifname . ip saddr @${jobs} accept
    ${toJob} oifname "v*" iifname "pj*" iifname . ip daddr @${jobs} accept
    ${fromJob} oifname "${HOME_EXIT}" accept
    ${toJob} iifname "${HOME_EXIT}" accept
    ${fromJob} ${toJob} meta mark set ip saddr map @${owners} meta mark . ip daddr @${owned} accept
  }
  chain arrival {
    type nat hook prerouting priority dstnat;
    iifname "${HOME_EXIT}" dnat ip to tcp dport map @${FILTER_SETS.published}
  }
  chain exit {
    type nat hook postrouting priority srcnat;
    oifname "${HOME_EXIT}" masquerade
  }
`;
}

/**
 * Installs the filter atomically. An existing table with the same rules is kept with the contents of its sets, so that
 * jobs keep their network while the agent restarts.
 * @param inside runs a command in the namespace
 * @param fresh the namespace is new, so there is no table to compare
 * @param nft replaces the nft program on a member that has none
 */
export async function setFilter(inside: RunCommand, prefix: string, fresh = false, nft?: Nft): Promise<void> {
  const rules = filterRules(prefix);
  const comment = `plumpos ${hash('sha256', rules).slice(0, 16)}`;
  const list = () => nft?.('list table inet plumpos') ?? inside('nft', ['-t', 'list', 'table', 'inet', 'plumpos']);
  const now = fresh ? '' : await list().catch(() => '');
  if (now.includes(`comment "${comment}"`)) return;
  const text = `table inet plumpos\ndelete table inet plumpos\ntable inet plumpos {\n  comment "${comment}"${rules}}\n`;
  await (nft ?? nftProgram(inside))(text);
}
