// Chooses the members that store the settings of a diskless node.
import { createHash } from 'node:crypto';
import type { NodeView } from '../../model/member.ts';

/** The maximum number of heads, and of nodes, that hold a replica. In a smaller cluster all members hold one. */
const MAX_EACH = 8;

type Member = Pick<NodeView, 'overlay' | 'kind' | 'macs' | 'state' | 'self'>;

/**
 * Returns the members that hold the settings of the machine with this MAC address. Rendezvous hashing (Thaler and
 * Ravishankar 1998) over MAC addresses selects the same machines after any reboot. Heads have disks and come first.
 */
export function replicaHolders<T extends Member>(mac: string, members: readonly T[]): T[] {
  const others = members.filter(({ state, self }) => state === 'alive' && !self);
  const some = (kind: T['kind']) => {
    const all = others.filter((one) => one.kind === kind);
    // This runs every two seconds, so skip the hashing when all members qualify.
    return all.length <= MAX_EACH ? all : firstRanked(mac, all);
  };
  return [...some('head'), ...some('node')];
}

function firstRanked<T extends Member>(mac: string, members: readonly T[]): T[] {
  const ranked = members.map((one) => ({ one, rank: rankOf(mac, one) }));
  const sorted = ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1));
  return sorted.slice(0, MAX_EACH).map(({ one }) => one);
}

function rankOf(mac: string, { macs, overlay }: Member): string {
  return createHash('sha256')
    .update(`${mac} ${macs[0] ?? overlay}`)
    .digest('hex');
}
