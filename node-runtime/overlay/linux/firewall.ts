// Reads this machine's firewall rules, and suggests the command that opens the cluster's ports.
import { existsSync, readdirSync } from 'node:fs';
import { isEthernetLike } from '../../linux/ethernet-like.ts';
import { type Chain, closes, type Rule, type Ruleset } from './firewall-rules.ts';
import { runCommand, type RunCommand } from '../../linux/run-command.ts';

/** Describes a firewall that blocks other members. */
export interface Blocking {
  /** The problem, in one sentence. */
  readonly text: string;
  /** A shell command that opens the ports and can be pasted as it is. */
  readonly command: string;
}

/** The nft that a head's installation includes. The machine itself may have none. */
const OWN_NFT = '/usr/lib/plumpos/bin/nft';
const RUN_OPTIONS = { timeoutMs: 5000 };
const NICS = '/sys/class/net';

/**
 * Checks whether an input chain drops packets from other members to these UDP ports. It recognises ufw and firewalld,
 * whose rules must be changed with their own commands. Returns undefined if nothing blocks the ports, and also if the
 * rules cannot be read.
 */
export async function blockingFirewall(
  ports: readonly number[],
  run: RunCommand = runCommand,
  interfaces: readonly string[] = existsSync(NICS) ? readdirSync(NICS) : ['lo'],
): Promise<Blocking | undefined> {
  try {
    const elsewhere = interfaces.filter((name) => !isEthernetLike(name));
    return findBlocking({ ...(await readRuleset(run)), elsewhere }, ports);
  } catch {
    return undefined;
  }
}

function findBlocking(ruleset: Ruleset, ports: readonly number[]): Blocking | undefined {
  const inputs = ruleset.chains.filter((chain) => chain.hook === 'input' && chain.family !== 'ip6');
  for (const chain of inputs) {
    const closed = ports.filter((port) => closes(chain, port, ruleset));
    if (closed.length === 0) continue;
    const what = closed.length > 1 ? `UDP ports ${closed.join(' and ')}` : `UDP port ${closed[0]}`;
    return {
      text: `the packet filter of this machine (${chain.table} ${chain.name}) drops ${what}`,
      command: commandFor(chain, closed, ruleset.chains),
    };
  }
  return undefined;
}

async function readRuleset(run: RunCommand): Promise<Omit<Ruleset, 'elsewhere'>> {
  const nft = existsSync(OWN_NFT) ? OWN_NFT : 'nft';
  const all: unknown = JSON.parse(await run(nft, ['-j', 'list', 'ruleset'], RUN_OPTIONS));
  const items = (all as { nftables?: Record<string, unknown>[] }).nftables ?? [];
  const rules = items.flatMap((item) => (item['rule'] === undefined ? [] : [item['rule'] as Rule]));
  const chains = items.flatMap((item) => (item['chain'] === undefined ? [] : [item['chain'] as Chain]));
  const hasMultiport = rules.some(({ expr }) => JSON.stringify(expr ?? []).includes('"multiport"'));
  return { rules, chains, multiport: hasMultiport ? await multiports(run) : [] };
}

/** Reads the ports of `multiport` rules from iptables, because nft prints the match without them. */
async function multiports(run: RunCommand): Promise<Ruleset['multiport']> {
  const text = await run('iptables-save', ['-t', 'filter'], RUN_OPTIONS).catch(() => undefined);
  return text
    ?.split('\n')
    .filter((line) => /-p udp .*-m multiport --dports \S+ .*-j ACCEPT/.test(line))
    .flatMap((line) => (/--dports (\S+)/.exec(line)?.[1] ?? '').split(','))
    .map((ports) => {
      const [first = 0, last = first] = ports.split(':').map(Number);
      return [first, last] as const;
    });
}

function commandFor(chain: Chain, ports: readonly number[], chains: readonly Chain[]): string {
  if (chains.some(({ name }) => name.startsWith('ufw-')))
    return `sudo ufw allow proto udp to any port ${ports.join(',')}`;
  if (chains.some(({ table }) => table === 'firewalld'))
    return `sudo firewall-cmd ${ports.map((port) => `--add-port=${port}/udp`).join(' ')} && sudo firewall-cmd --runtime-to-permanent`;
  if (chain.name === 'INPUT' && chain.table === 'filter')
    return `sudo iptables -I INPUT -p udp -m multiport --dports ${ports.join(',')} -j ACCEPT`;
  return `sudo nft insert rule ${chain.family} ${chain.table} ${chain.name} udp dport '{ ${ports.join(', ')} }' accept`;
}
