// Assigns openMosix node numbers and resolves collisions between them.
import { isLinkLocal } from '../../../common/model/net/ipv4.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';

/** Returns the low 16 bits of an address, as openMosix's autodiscovery did, or 0 if there is no address. */
function numberOf(address: string): number {
  const [, , high = 0, low = 0] = address.split('.').map(Number);
  return (high << 8) | low;
}

/** A member's number and its source. */
export interface NumberClaim {
  readonly number: number;
  readonly by: 'nothing' | 'link-local' | 'address' | 'map';
}

/** The claim of a member that has no address yet. */
export const NO_NUMBER: NumberClaim = { number: 0, by: 'nothing' };

/**
 * Returns the number that a member claims. A map takes precedence. Otherwise the number comes from the first address
 * and is kept until reboot, even if the address changes. Only a number from a link-local address is replaced when a
 * real address arrives.
 * @param before the current claim
 */
export function claimNumber(
  before: NumberClaim,
  addresses: readonly string[],
  map: ReadonlyMap<string, number>,
): NumberClaim {
  if (addresses.length === 0) return before;
  const listed = addresses.map((address) => map.get(address)).find((number) => number !== undefined);
  if (listed !== undefined) return { number: listed, by: 'map' };
  if (before.by === 'address') return before;
  const real = addresses.find((address) => !isLinkLocal(address));
  if (real !== undefined) return { number: numberOf(real), by: 'address' };
  return before.by === 'link-local' ? before : { number: numberOf(addresses[0] ?? ''), by: 'link-local' };
}

type Claim = Pick<MemberEntry, 'id' | 'number' | 'booted' | 'mapped'>;

/** Returns the member that booted first. The smaller id breaks a tie. */
export function firstBooted<T extends Pick<MemberEntry, 'id' | 'booted'>>(a: T, b: T): T {
  if (a.booted !== b.booted) return a.booted < b.booted ? a : b;
  return a.id < b.id ? a : b;
}

/**
 * Returns the number that this member should use. It keeps its own unless a map gave it to another member or an older
 * member claims it too; then it takes the next free one. A number from a map is never given up. 0 means "none yet" and
 * is never assigned.
 */
export function numberFor(self: Claim, others: Iterable<Claim>): number {
  if (self.number === 0 || self.mapped) return self.number;
  const taken = new Set<number>();
  let mine = true;
  for (const other of others) {
    taken.add(other.number);
    if (other.number === self.number && (other.mapped || firstBooted(self, other) !== self)) mine = false;
  }
  if (mine) return self.number;
  for (let step = 1; step < 0xffff; step++) {
    const number = ((self.number - 1 + step) % 0xffff) + 1;
    if (!taken.has(number)) return number;
  }
  return self.number;
}
