// Renders resolv.conf from DHCP leases.
import type { LeaseTerms } from '../../common/model/net/dhcp.ts';

/** The resolver ignores any further servers (resolv.conf(5), MAXNS). */
const MAX_SERVERS = 3;

/** Merges the name servers and search domains of all active leases. */
export function resolverText(leases: readonly Pick<LeaseTerms, 'dns' | 'domain'>[]): string {
  const servers = [...new Set(leases.flatMap((lease) => lease.dns))].slice(0, MAX_SERVERS);
  const domains = [...new Set(leases.flatMap((lease) => lease.domain ?? []))];
  const search = domains.length > 0 ? `search ${domains.join(' ')}\n` : '';
  return search + servers.map((server) => `nameserver ${server}\n`).join('');
}
