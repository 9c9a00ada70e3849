// Decides whether a host exchanges blocks of home's files with other hosts. See docs/internals/link.md.
import type { NodeView } from '../../../common/model/member/member.ts';

/** The argument of `homefs serve`. A host that `passes` blocks also takes them. */
export type HostRole = 'home' | 'alone' | 'takes' | 'passes';

type Link = Partial<Pick<NodeView, 'wifi' | 'linkMbit'>>;

/** Home's link is shared by many hosts, so a host with this speed helps even if home's is faster. */
const FAST_MBIT = 1000;

/**
 * A block between two hosts on one Wi-Fi crosses the air twice, and one from home only once. A host with a slower NIC
 * than home's would hold the others back.
 */
export function hostRole(host: Link | undefined, home: Link | undefined): Exclude<HostRole, 'home'> {
  if (host === undefined || host.wifi === true) return 'alone';
  const homeMbit = home?.wifi === true ? 0 : Math.min(home?.linkMbit ?? FAST_MBIT, FAST_MBIT);
  return (host.linkMbit ?? FAST_MBIT) < homeMbit ? 'takes' : 'passes';
}
