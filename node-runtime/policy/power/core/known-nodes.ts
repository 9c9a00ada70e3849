// The list of nodes that a head remembers, so that it can wake them.
import { PlumpError } from '../../../common/base/errors.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';
import {
  type KnownNode,
  MAX_KNOWN_NODES,
  type WakeRequest,
  type WakeTarget,
} from '../../../common/model/member/power.ts';

const MAC = /^[\da-f]{2}(:[\da-f]{2}){5}$/;

/** Returns the nodes among the members that are up. */
export function nodesThatAreUp(members: readonly NodeView[]): KnownNode[] {
  return members
    .filter((member) => member.kind === 'node' && isLiving(member))
    .map(({ name, macs }) => ({ name, macs: macs.filter((mac) => MAC.test(mac)) }))
    .filter(({ macs }) => macs.length > 0);
}

/** A MAC address belongs to the node that had it last. If the list is full, the nodes seen longest ago are dropped. */
export function withNodes(known: readonly KnownNode[], seen: readonly KnownNode[]): KnownNode[] {
  const taken = new Set(seen.flatMap(({ macs }) => macs));
  const others = known.map(({ name, macs }) => ({ name, macs: macs.filter((mac) => !taken.has(mac)) }));
  return [...others.filter(({ macs }) => macs.length > 0), ...seen].slice(-MAX_KNOWN_NODES);
}

/** Returns the known nodes sorted by name, and says which of them are up. */
export function wakeTargets(known: readonly KnownNode[], members: readonly NodeView[]): WakeTarget[] {
  const up = new Set(members.filter(isLiving).flatMap(({ macs }) => macs));
  const sortKey = ({ name }: KnownNode) => name.replace(/\d+/g, (digits) => digits.padStart(8, '0'));
  return known
    .map((node) => ({ ...node, up: node.macs.some((mac) => up.has(mac)) }))
    .toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
}

/**
 * Selects nodes by name or MAC address.
 * @throws PlumpError PLUMP_USAGE if a name matches none
 */
export function chooseTargets(targets: readonly WakeTarget[], { on }: WakeRequest): WakeTarget[] {
  if (on === 'all') return targets.filter(({ up }) => !up);
  const named = (query: string) => {
    const found = targets.filter(({ name, macs }) => name === query || macs.includes(query.toLowerCase()));
    if (found.length > 0) return found;
    throw new PlumpError('PLUMP_USAGE', `this head has never seen a node called '${query}'`, {
      hint: "'plumpos wake --list' lists the nodes that it remembers",
    });
  };
  return [...new Set(on.flatMap(named))];
}
