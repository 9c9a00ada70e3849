// Reads this machine's firewall rules, and suggests the command that opens the cluster's ports.
import { existsSync } from 'node:fs';
import { shellWord } from '../../../common/base/shell-word.ts';
import { PROGRAM_TREE } from '../../../system/linux/process/program-tree.ts';
import { runCommand, type RunCommand } from '../../../system/linux/process/run-command.ts';
import { type LanPorts, PORTS } from '../../../common/model/net/ports.ts';
import { likelyNics } from '../../nic/linux/likely-nics.ts';
import { type Chain, closes, type Rule, type Ruleset } from './firewall-rules.ts';

/** Describes a firewall that blocks other members. */
export interface Blocking {
  /** The problem, in one sentence. */
  readonly text: string;
  /** One shell command that opens all the ports on one interface, and can be pasted as it is. */
  readonly command: string;
}

/** The nft that a head's installation includes. The machine itself may have none. */
const OWN_NFT = `${PROGRAM_TREE}/bin/nft`;
const RUN_OPTIONS = { timeoutMs: 5000 };
const PROTOCOLS = ['udp', 'tcp'] as const;

/**
 * Checks whether an input chain drops packets from other PCs to these ports. It recognises ufw and firewalld, whose
 * rules must be changed with their own commands. Returns undefined if all the ports are open on one of the interfaces.
 * @param nics the interfaces that may lead to the PCs, the likeliest first. An empty list has them guessed.
 * @throws if the rules cannot be read
 */
export async function examineFirewall(
  ports: LanPorts,
  nics: readonly string[] = [],
  run: RunCommand = runCommand,
): Promise<Blocking | undefined> {
  const ruleset = await readRuleset(run);
  const blocked = (nics.length > 0 ? nics : likelyNics()).map((nic) => findBlocking(ruleset, ports, nic));
  return blocked.includes(undefined) ? undefined : blocked[0];
}

/** Like {@link examineFirewall}, for advice that is optional: rules that cannot be read count as open. */
export function blockingFirewall(...args: Parameters<typeof examineFirewall>): Promise<Blocking | undefined> {
  return examineFirewall(...args).catch(() => undefined);
}

/** A packet must pass every input chain, so the command changes each one that drops any. */
function findBlocking(ruleset: Ruleset, ports: LanPorts, nic: string): Blocking | undefined {
  const inputs = ruleset.chains.filter((chain) => chain.hook === 'input' && chain.family !== 'ip6');
  const closed = (chains: readonly Chain[], protocol: keyof LanPorts) =>
    ports[protocol].filter((port) => chains.some((chain) => closes(chain, { nic, protocol, port }, ruleset)));
  const blocking = inputs.filter((chain) => PROTOCOLS.some((protocol) => closed([chain], protocol).length > 0));
  // Members on one network do without direct calls, so that port is opened with the others but is no fault by itself.
  if (PROTOCOLS.every((protocol) => closed(blocking, protocol).every((port) => port === PORTS.direct)))
    return undefined;
  const where = blocking.map(({ table, name }) => `${table} ${name}`).join(', ');
  const what = byProtocol({ udp: closed(blocking, 'udp'), tcp: closed(blocking, 'tcp') }).map(
    ([protocol, list]) => `${protocol.toUpperCase()} port${list.length > 1 ? 's' : ''} ${list.join(', ')}`,
  );
  return {
    text: `the packet filter of this machine (${where}) drops ${what.join(' and ')} on ${nic}`,
    command: blocking.flatMap((chain) => commandsFor(chain, ports, nic, ruleset)).join(' && '),
  };
}

function byProtocol(ports: LanPorts): (readonly [keyof LanPorts, readonly number[]])[] {
  return PROTOCOLS.flatMap((protocol) => (ports[protocol].length > 0 ? [[protocol, ports[protocol]] as const] : []));
}

async function readRuleset(run: RunCommand): Promise<Ruleset> {
  const nft = existsSync(OWN_NFT) ? OWN_NFT : 'nft';
  const all: unknown = JSON.parse(await run(nft, ['-j', 'list', 'ruleset'], RUN_OPTIONS));
  const items = (all as { nftables?: Record<string, unknown>[] }).nftables ?? [];
  const rules = items.flatMap((item) => (item['rule'] === undefined ? [] : [item['rule'] as Rule]));
  const chains = items.flatMap((item) => (item['chain'] === undefined ? [] : [item['chain'] as Chain]));
  const hidesValues = JSON.stringify(rules).includes('"xt":');
  const saved = hidesValues ? await run('iptables-save', ['-t', 'filter'], RUN_OPTIONS).catch(() => '') : '';
  return { chains, rules: withSavedLines(rules, saved.split('\n')) };
}

/** iptables-save lists the rules of a chain in the same order as nft. */
function withSavedLines(rules: readonly Rule[], lines: readonly string[]): Rule[] {
  const byChain = Map.groupBy(lines, (line) => /^-A (\S+)/.exec(line)?.[1]);
  return rules.map((rule) =>
    rule.family === 'ip' && rule.table === 'filter' ? { ...rule, saved: byChain.get(rule.chain)?.shift() } : rule,
  );
}

function commandsFor(chain: Chain, ports: LanPorts, nic: string, { chains }: Ruleset): string[] {
  const { family, table, name } = chain;
  const lists = byProtocol(ports);
  const device = shellWord(nic);
  if (table === 'firewalld') {
    // An interface without a zone gives an empty name, which selects the default zone.
    const zone = `--zone="$(sudo firewall-cmd --get-zone-of-interface=${device})"`;
    const added = lists.flatMap(([protocol, list]) => list.map((port) => `--add-port=${port}/${protocol}`));
    return [`sudo firewall-cmd ${zone} ${added.join(' ')}`, 'sudo firewall-cmd --runtime-to-permanent'];
  }
  const isIptables = family === 'ip' && table === 'filter' && name === 'INPUT';
  const isUfw = isIptables && chains.some((other) => other.name.startsWith('ufw-'));
  return lists.map(([protocol, list]) => {
    if (isUfw) return `sudo ufw allow in on ${device} proto ${protocol} to any port ${list.join(',')}`;
    if (isIptables)
      return `sudo iptables -I INPUT -i ${device} -p ${protocol} -m multiport --dports ${list.join(',')} -j ACCEPT`;
    const rule = `iifname "${nic}" ${protocol} dport { ${list.join(', ')} } accept`;
    return `sudo nft insert rule ${family} ${table} ${name} ${shellWord(rule)}`;
  });
}
