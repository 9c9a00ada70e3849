// Chooses the members that store the settings of a diskless node.
import { createHash } from 'node:crypto';
import type { NodeView } from '../../../common/model/member/member.ts';

/** The maximum number of heads, and of nodes, that hold a replica. In a smaller cluster all members hold one. */
const MAX_HOLDERS_PER_KIND = 8;

type Member = Pick<NodeView, 'overlay' | 'kind' | 'macs' | 'state' | 'self'>;

/**
 * Returns the members that hold the settings of the machine with this MAC address. Rendezvous hashing (Thaler and
 * Ravishankar 1998) over MAC addresses selects the same machines after any reboot. Heads have disks and come first.
 */
export function replicaHolders<T extends Member>(mac: string, members: readonly T[]): T[] {
  const others = members.filter(({ state, self }) => state === 'alive' && !self);
  const some = (kind: T['kind']) => {
    const all = others.filter((member) => member.kind === kind);
    return all.length <= MAX_HOLDERS_PER_KIND ? all : firstRanked(mac, all);
  };
  return [...some('head'), ...some('node')];
}

function firstRanked<T extends Member>(mac: string, members: readonly T[]): T[] {
  const ranked = members.map((member) => ({ member, rank: rankOf(mac, member) }));
  const sorted = ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1));
  return sorted.slice(0, MAX_HOLDERS_PER_KIND).map(({ member }) => member);
}

function rankOf(mac: string, { macs, overlay }: Member): string {
  return createHash('sha256')
    .update(`${mac} ${macs[0] ?? overlay}`)
    .digest('hex');
}
