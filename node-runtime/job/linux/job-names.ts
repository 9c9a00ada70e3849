import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { openNamespace } from '../../linux/netns.ts';
import { nftProgram } from '../../linux/nft.ts';
import { runCommand } from '../../linux/run-command.ts';

const FILE = '/etc/resolv.conf';
/** Jobs have an empty folder there. */
const HIDDEN = '/run/';
/** Where the way out of jobs' network (slirp4netns) takes questions for home's own resolver. */
const HOMES_RESOLVER = '192.0.2.3';
/** To itself a job may listen on all other ports; this one is root's. */
const RULES = `flush ruleset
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

/** How home looks names up, as far as its jobs cannot do the same with its /etc/resolv.conf. */
export interface HomeNames {
  /** They ask a server on home itself (systemd-resolved, dnsmasq), or a file that they do not see names it. */
  readonly ownResolver: boolean;
  /** Domains of short names, as that file gives them. */
  readonly search?: string;
}

/** See resolv.conf(5): without a file that a job sees it asks 127.0.0.1, and knows no domains. */
export function homeNames(file = FILE, hidden = HIDDEN): HomeNames {
  try {
    const lines = readFileSync(file, 'latin1').split('\n');
    const values = (word: RegExp) => lines.flatMap((line) => word.exec(line)?.[1]?.trim() ?? []);
    if (!realpathSync(file).startsWith(hidden))
      return { ownResolver: values(/^[ \t]*nameserver[ \t]+(.+)/).some((server) => server.startsWith('127.')) };
    // Which servers it names may change with every network that home is in.
    const search = values(/^(?:search|domain)[ \t]+(.+)/).at(-1);
    return { ownResolver: true, ...(search !== undefined && { search }) };
  } catch {
    // Nobody is named; that a server listens here all the same is not looked for.
    return { ownResolver: false };
  }
}

/** What a job asks of a resolver on its own machine goes to home's. Its network has no other rules then. @param namespace file of it */
export async function redirectNameLookups(namespace: string): Promise<void> {
  using inside = openNamespace(namespace);
  // Or an answer to 127.0.0.1 would be thrown away as one that cannot be.
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/conf/eth0/route_localnet', '1'));
  await nftProgram((file, args, options) => inside.run(() => runCommand(file, args, options)))(RULES);
}
