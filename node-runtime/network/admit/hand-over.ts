// Hands the cluster secret to waiting nodes: to the one that shows a code, or to those that a boot server started.
import { PlumpError } from '../../common/base/errors.ts';
import { type KeyPair, sharedKey, startAttempt } from './key-exchange.ts';
import type { FoundNode, LanClient } from './lan-client.ts';
import { receipt, seal } from './sealed-secret.ts';
import type { ShortCode } from './short-code.ts';

/** Each node that is tried can test one guess of the code, so forged nodes with the same tag must be limited. */
const MAX_CANDIDATES = 3;

type Exchange = Pick<LanClient, 'exchange'>;

/** What a running `plumpos serve` tells `plumpos admit`. */
export interface BootRecord {
  readonly keys: KeyPair;
  /** The MAC addresses of the PCs that have downloaded the whole system from it. */
  readonly macs: readonly string[];
  /** The interface and the TCP port that it uses. */
  readonly serving: { readonly nic: string; readonly port: number };
}

/**
 * Admits the node that shows this code, and returns it.
 * @throws PlumpError PLUMP_KEY if none of the nodes does. No node then gets anything.
 */
export async function admitByCode(
  lan: Exchange,
  nodes: readonly FoundNode[],
  code: ShortCode,
  secret: Uint8Array,
): Promise<FoundNode> {
  const candidates = nodes.filter(({ tag }) => tag === code.tag);
  const hint = "compare the code with the node's screen; a node shows a new code after three wrong attempts";
  if (candidates.length > MAX_CANDIDATES)
    throw new PlumpError('PLUMP_KEY', `${candidates.length} nodes claim a code that starts with ${code.tag}`, {
      hint: 'something on this network imitates nodes; type the join code on the node instead',
    });
  for (const node of candidates) {
    const { x, finish } = await startAttempt(node.id, code.pin);
    const reply = await lan.exchange(node, { type: 'start', id: node.id, x }, (answer) =>
      answer.type === 'locked' || (answer.type === 'challenge' && answer.x === x) ? answer : undefined,
    );
    if (reply === undefined) throw noAnswer(node);
    if (reply.type === 'locked')
      throw new PlumpError('PLUMP_KEY', `${node.name} has had three attempts at this code`, {
        hint: 'it shows a new code within 30 seconds',
      });
    const key = await finish(reply);
    if (key === undefined) continue;
    await grant(lan, node, key, secret, x);
    return node;
  }
  const problem =
    candidates[0] === undefined
      ? `no waiting node has a code that starts with ${code.tag}`
      : `the code is wrong for ${candidates[0].name}, which got nothing`;
  throw new PlumpError('PLUMP_KEY', problem, { hint });
}

/**
 * Selects the nodes that this server booted. If several nodes claim one MAC address, at least one of them lies, so
 * none of them is invited.
 */
export function invitedNodes(
  nodes: readonly FoundNode[],
  { keys, macs }: Pick<BootRecord, 'keys' | 'macs'>,
): { readonly invited: FoundNode[]; readonly disputed: string[] } {
  const claims = macs.map((mac) => ({ mac, claimants: nodes.filter((node) => node.macs.includes(mac)) }));
  const disputed = claims.filter(({ claimants }) => claimants.length > 1).map(({ mac }) => mac);
  const claimsOneOf = (node: FoundNode, among: readonly string[]) => node.macs.some((mac) => among.includes(mac));
  const invited = nodes.filter(
    (node) => node.boot?.server === keys.public && claimsOneOf(node, macs) && !claimsOneOf(node, disputed),
  );
  return { invited, disputed };
}

/** Admits a node from {@link invitedNodes}. @throws PlumpError PLUMP_UNREACHABLE */
export async function admitBooted(lan: Exchange, node: FoundNode, keys: KeyPair, secret: Uint8Array): Promise<void> {
  await grant(lan, node, sharedKey(keys, node.boot?.key ?? ''), secret);
}

async function grant(lan: Exchange, node: FoundNode, key: Uint8Array, secret: Uint8Array, x?: string): Promise<void> {
  const { id } = node;
  const request = { type: 'grant', id, sealed: seal(key, id, secret), ...(x !== undefined && { x }) } as const;
  const expected = receipt(key, id);
  const confirmed = await lan.exchange(node, request, (reply) =>
    reply.type === 'admitted' && reply.proof === expected ? true : undefined,
  );
  if (confirmed === undefined) throw noAnswer(node);
}

function noAnswer({ name, address }: FoundNode): PlumpError {
  return new PlumpError('PLUMP_UNREACHABLE', `${name} (${address}) has stopped answering`, {
    hint: "'plumpos nodes' shows whether it has joined",
  });
}
