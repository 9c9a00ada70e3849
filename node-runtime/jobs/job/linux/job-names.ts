// Lets jobs resolve host names when home uses a local DNS resolver, which a job cannot reach at 127.0.0.0/8.
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { runNftDirect } from '../../../system/linux/net/nftables/nft-direct.ts';

const FILE = '/etc/resolv.conf';
/** Jobs see an empty directory here. */
const HIDDEN = '/run/';
/** The address at which slirp4netns forwards DNS queries to home's resolver. */
const HOMES_RESOLVER = '192.0.2.3';
/** Only port 53 is redirected. It is privileged, so the job cannot be listening on it itself. */
export const NAME_RULES = `flush ruleset
table ip plumpos-names {
  chain asked {
    type nat hook output priority -100;
    ip daddr 127.0.0.0/8 meta l4proto { tcp, udp } th dport 53 dnat to ${HOMES_RESOLVER}
  }
  chain sent {
    type nat hook postrouting priority 100;
    ip saddr 127.0.0.0/8 oifname "eth0" masquerade
  }
}
`;

/** What a job needs in addition to home's /etc/resolv.conf in order to resolve names as home does. */
export interface HomeNames {
  /** Home uses a local resolver (systemd-resolved, dnsmasq), or resolv.conf links to a file that jobs cannot see. */
  readonly ownResolver: boolean;
  /** The search domains, if jobs cannot read them from the file. */
  readonly search?: string;
}

/** A job that cannot read the file queries 127.0.0.1 and has no search domains. See resolv.conf(5). */
export function homeNames(file = FILE, hidden = HIDDEN): HomeNames {
  try {
    const lines = readFileSync(file, 'latin1').split('\n');
    const values = (pattern: RegExp) => lines.flatMap((line) => pattern.exec(line)?.[1]?.trim() ?? []);
    if (!realpathSync(file).startsWith(hidden))
      return { ownResolver: values(/^[ \t]*nameserver[ \t]+(.+)/).some((server) => server.startsWith('127.')) };
    // Do not copy the name servers, because they change whenever home joins another network.
    const search = values(/^(?:search|domain)[ \t]+(.+)/).at(-1);
    return { ownResolver: true, ...(search !== undefined && { search }) };
  } catch {
    // The file is unreadable. A local resolver might still be listening, but that is not checked.
    return { ownResolver: false };
  }
}

/**
 * Redirects a job's DNS queries for 127.0.0.0/8 to home's resolver, replacing all nftables rules of its namespace.
 * @param namespace the path of the job's network namespace
 */
export async function redirectNameLookups(namespace: string): Promise<void> {
  using inside = openNamespace(namespace);
  // Without this, the kernel drops replies to 127.0.0.1 that arrive on eth0 as martian packets.
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/conf/eth0/route_localnet', '1'));
  runNftDirect(inside, NAME_RULES);
}
