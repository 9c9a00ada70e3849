// Picks a free link-local address (RFC 3927).
import type { Clock } from '../../common/base/clock.ts';
import { linkLocalCandidate } from './core/link-local.ts';
import type { Link } from '../../system/linux/net/links.ts';
import { addressInUse } from './address-probe.ts';

const MAX_ATTEMPTS = 10;

/** Returns the same address each time if it is free, or undefined if all candidates are taken. */
export async function freeLinkLocal({ name, mac }: Link, clock: Clock): Promise<string | undefined> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const address = linkLocalCandidate(mac, attempt);
    const taken = await addressInUse(name, mac, address, clock).catch(() => true);
    if (!taken) return address;
  }
  return undefined;
}
