// Evaluates an nftables ruleset to find out whether it blocks a port for other PCs.

/** A chain of `nft -j list ruleset`. */
export interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string;
  readonly policy?: string;
}

/** A rule of `nft -j list ruleset`. */
export interface Rule {
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly expr?: readonly unknown[];
  /** Its line of `iptables-save`, if that could be read. */
  readonly saved?: string | undefined;
}

/** The parts of a packet filter that can be read. */
export interface Ruleset {
  readonly chains: readonly Chain[];
  readonly rules: readonly Rule[];
}

/** The first packet from another PC to a local port. */
export interface Packet {
  readonly nic: string;
  readonly protocol: 'udp' | 'tcp';
  readonly port: number;
}

/** Whether a rule matches the packet. `perhaps` means that it cannot be determined. */
type Match = 'yes' | 'no' | 'perhaps';
type Verdict = 'open' | 'closed' | undefined;
type Json = Readonly<Record<string, unknown>>;

/** No real ruleset nests chains this deeply, and the kernel rejects loops. */
const MAX_DEPTH = 16;

/**
 * Returns true only if this chain certainly blocks the packet. A rule that may accept it, from some address for
 * example, counts as opening the port.
 */
export function closes(chain: Chain, packet: Packet, ruleset: Ruleset): boolean {
  const verdict = walk(chain.name, { chain, packet, ruleset, depth: 0 });
  return (verdict ?? (chain.policy === 'drop' ? 'closed' : 'open')) === 'closed';
}

interface Walk {
  readonly chain: Chain;
  readonly packet: Packet;
  readonly ruleset: Ruleset;
  readonly depth: number;
}

/** Returns undefined if the packet reaches, or may reach, the end of the chain. */
function walk(name: string, at: Walk): Verdict {
  if (at.depth > MAX_DEPTH) return 'open';
  const { family, table } = at.chain;
  const rules = at.ruleset.rules.filter(
    (rule) => rule.family === family && rule.table === table && rule.chain === name,
  );
  let certain = true;
  const all = rules.flatMap(({ expr = [], saved }) => steps(expr as readonly Json[]).map((step) => ({ step, saved })));
  for (const { step, saved } of all) {
    const match = matches(step.conditions, at.packet, saved);
    if (match === 'no') continue;
    const { kind, target } = step;
    if (kind === 'accept') return 'open';
    if (kind === 'return' && match === 'yes') return undefined;
    if (kind === 'return') certain = false;
    const verdict =
      target === undefined ? (kind === 'drop' ? 'closed' : undefined) : walk(target, { ...at, depth: at.depth + 1 });
    if (verdict === 'open') return 'open';
    if (match === 'yes' && verdict === 'closed') return certain ? 'closed' : undefined;
    if (match === 'yes' && kind === 'goto') return undefined;
  }
  return undefined;
}

/** A verdict with its conditions. A rule with a verdict map yields several steps. */
interface Step {
  readonly conditions: readonly Json[];
  readonly kind: 'accept' | 'drop' | 'return' | 'jump' | 'goto';
  readonly target?: string;
}

function steps(expr: readonly Json[]): Step[] {
  const map = expr.find((item) => 'vmap' in item)?.['vmap'] as { key?: unknown; data?: { set?: unknown } } | undefined;
  const pairs = map?.data?.set;
  if (Array.isArray(pairs)) {
    const others = expr.filter((item) => !('vmap' in item));
    return (pairs as readonly (readonly [unknown, Json])[]).flatMap(([right, verdict]) =>
      steps([...others, { match: { op: '==', left: map?.key, right } }, verdict]),
    );
  }
  const action = actionOf(expr.at(-1) ?? {});
  return action === undefined ? [] : [{ conditions: expr.slice(0, -1), ...action }];
}

function actionOf(last: Json): Omit<Step, 'conditions'> | undefined {
  const jump = (last['jump'] ?? last['goto']) as { target?: unknown } | undefined;
  if (jump !== undefined) return { kind: 'jump' in last ? 'jump' : 'goto', target: String(jump.target) };
  const { type, name } = (last['xt'] ?? {}) as { type?: unknown; name?: unknown };
  if ('drop' in last || 'reject' in last || (type === 'target' && name === 'REJECT')) return { kind: 'drop' };
  if ('accept' in last) return { kind: 'accept' };
  return 'return' in last ? { kind: 'return' } : undefined;
}

function matches(conditions: readonly Json[], packet: Packet, saved: string | undefined): Match {
  const all = conditions.map((item) => matchOf(item, packet, saved));
  if (all.includes('no')) return 'no';
  return all.includes('perhaps') ? 'perhaps' : 'yes';
}

function matchOf(condition: Json, packet: Packet, saved: string | undefined): Match {
  if ('counter' in condition || 'log' in condition) return 'yes';
  if ('xt' in condition) return xtMatch(condition['xt'] as { name?: unknown }, packet, saved);
  const { op, left, right } = (condition['match'] ?? {}) as { op?: unknown; left?: Json; right?: unknown };
  if (left === undefined) return 'perhaps';
  const match = interfaceMatch(left, right, packet) ?? leftMatch(left, right, packet);
  if (op !== '!=' || match === 'perhaps') return match;
  return match === 'yes' ? 'no' : 'yes';
}

/** nft prints the iptables matches that it cannot translate without their values. */
function xtMatch({ name }: { name?: unknown }, { protocol, port }: Packet, saved = ''): Match {
  // Nearly all conntrack rules accept established packets or drop invalid ones, so they do not match a first packet.
  if (name === 'conntrack' || name === 'state') return /(?<!!) --(ct)?state \S*NEW/.test(saved) ? 'yes' : 'no';
  if (name === 'icmp' || name === (protocol === 'udp' ? 'tcp' : 'udp')) return 'no';
  const ports = name === 'multiport' || name === protocol ? /(?<!!) --dports? (\S+)/.exec(saved)?.[1] : undefined;
  if (ports === undefined) return 'perhaps';
  const ranges = ports.split(',').map((range) => range.split(':').map(Number));
  return ranges.some(([first = 0, last = first]) => first <= port && port <= last) ? 'yes' : 'no';
}

/** Returns undefined if the condition is not about the input interface. */
function interfaceMatch(left: Json, right: unknown, { nic }: Packet): Match | undefined {
  const key = (left['meta'] as Json | undefined)?.['key'];
  if (key !== 'iif' && key !== 'iifname') return undefined;
  const names = ((right as { set?: unknown[] } | null)?.set ?? [right]).map(String);
  return names.some((name) => name.endsWith('*') && nic.startsWith(name.slice(0, -1))) ? 'yes' : contains(right, nic);
}

function leftMatch(left: Json, right: unknown, packet: Packet): Match {
  const { protocol, field } = (left['payload'] ?? {}) as { protocol?: unknown; field?: unknown };
  if (protocol === packet.protocol || protocol === 'th')
    return field === 'dport' ? contains(right, packet.port) : 'perhaps';
  if (protocol === 'ip' && field === 'protocol') return contains(right, packet.protocol);
  if (protocol === 'ip') return 'perhaps';
  if (protocol !== undefined) return 'no';
  if ('ct' in left) return (left['ct'] as Json)['key'] === 'state' ? contains(right, 'new') : 'no';
  const key = (left['meta'] as Json | undefined)?.['key'];
  if (key === 'l4proto') return contains(right, packet.protocol);
  if (key === 'nfproto' || key === 'protocol') return contains(right, 'ipv4') === 'yes' ? 'yes' : contains(right, 'ip');
  return 'perhaps';
}

/** Tests whether the value matches nft's right-hand side: a single value, a range, a set or a list of these. */
function contains(right: unknown, value: number | string): Match {
  if (typeof right === 'string' && right.startsWith('@')) return 'perhaps';
  if (Array.isArray(right)) {
    const all = right.map((item) => contains(item, value));
    return all.find((item) => item === 'yes') ?? all.find((item) => item === 'perhaps') ?? 'no';
  }
  if (typeof right !== 'object' || right === null) return right === value ? 'yes' : 'no';
  const { set, range } = right as { set?: unknown; range?: readonly [number, number] };
  if (set !== undefined) return contains(set, value);
  if (range === undefined) return 'perhaps';
  return typeof value === 'number' && range[0] <= value && value <= range[1] ? 'yes' : 'no';
}
