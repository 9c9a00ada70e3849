// Validates the options of a DHCP offer or acknowledgement and turns them into lease terms.
import type { DhcpRoute, LeaseTerms } from '../../../common/model/net/dhcp.ts';
import { isHostAddress } from '../../../common/model/net/ipv4.ts';
import {
  addressBytes,
  addressOption,
  malformed,
  numberOption,
  OPTION,
  type RawOptions,
  textOption,
} from './options.ts';

const INFINITE_LEASE = 0xffffffff;
/** A shorter lease is a server error, and would be renewed every few seconds. */
export const MIN_LEASE_SECONDS = 10;

/**
 * Reads the terms of an OFFER or ACK.
 * @throws PlumpError PLUMP_PROTOCOL if the address, mask or lease time is unusable
 */
export function leaseTerms(address: string, options: RawOptions): LeaseTerms {
  const [server] = addressOption(options, OPTION.server);
  const lease = numberOption(options, OPTION.leaseSeconds, 4);
  if (server === undefined) throw malformed('no server identifier');
  if (!isHostAddress(address)) throw malformed(`${address} is not a host address`);
  if (lease === undefined || lease < MIN_LEASE_SECONDS)
    throw malformed(`the lease time is ${lease ?? 'missing'}, expected at least ${MIN_LEASE_SECONDS} s`);
  const leaseSeconds = lease === INFINITE_LEASE ? Number.POSITIVE_INFINITY : lease;
  const domain = textOption(options, OPTION.domain);
  const hostname = hostLabel(textOption(options, OPTION.hostname));
  const mtu = numberOption(options, OPTION.mtu, 2);
  return {
    address,
    prefix: prefixOf(addressOption(options, OPTION.mask)[0], address),
    server,
    leaseSeconds,
    ...renewalTimes(leaseSeconds, numberOption(options, OPTION.t1, 4), numberOption(options, OPTION.t2, 4)),
    routes: routesOf(options),
    dns: addressOption(options, OPTION.dns).filter(isHostAddress),
    ntp: addressOption(options, OPTION.ntp).filter(isHostAddress),
    ...(domain !== undefined && /^[\w.-]+$/.test(domain) ? { domain } : {}),
    ...(hostname === undefined ? {} : { hostname }),
    // Misconfigured routers send 0 or 576, the IPv4 minimum. Debian's dhclient-script and dracut ignore these too.
    ...(mtu !== undefined && mtu > 576 ? { mtu } : {}),
  };
}

/** Ensures T1 < T2 < lease time. The defaults are 1/2 and 7/8 of the lease time (RFC 2131 §4.4.5). */
export function renewalTimes(
  lease: number,
  t1: number | undefined,
  t2: number | undefined,
): { t1: number; t2: number } {
  const rebind = t2 !== undefined && t2 > 0 && t2 < lease ? t2 : lease * 0.875;
  const renew = t1 !== undefined && t1 > 0 && t1 < rebind ? t1 : Math.min(lease * 0.5, rebind * 0.75);
  return { t1: renew, t2: rebind };
}

/** Converts a mask to a prefix length; 255.255.255.255 is valid. Without a mask, the address class decides. */
function prefixOf(mask: string | undefined, address: string): number {
  if (mask === undefined) {
    const first = Number(address.split('.')[0]);
    return first < 128 ? 8 : first < 192 ? 16 : 24;
  }
  const bits = mask
    .split('.')
    .map((byte) => Number(byte).toString(2).padStart(8, '0'))
    .join('');
  if (!/^1+0*$/.test(bits)) throw malformed(`${mask} is not a valid network mask`);
  return bits.lastIndexOf('1') + 1;
}

/** Classless routes take precedence over the router option (RFC 3442). */
function routesOf(options: RawOptions): DhcpRoute[] {
  const classless = options.get(OPTION.classlessRoutes);
  if (classless) return classlessRoutes(classless);
  return addressOption(options, OPTION.routers)
    .filter(isHostAddress)
    .slice(0, 1)
    .map((via) => ({ to: '0.0.0.0/0', via }));
}

function classlessRoutes(bytes: Buffer): DhcpRoute[] {
  const routes: DhcpRoute[] = [];
  for (let at = 0; at < bytes.length; ) {
    const width = bytes[at++] as number;
    const significant = Math.ceil(width / 8);
    if (width > 32 || at + significant + 4 > bytes.length)
      throw malformed('option 121 is truncated or has a prefix longer than 32 bits');
    const destination = [...bytes.subarray(at, at + significant), 0, 0, 0, 0].slice(0, 4).join('.');
    at += significant;
    routes.push({ to: networkCidr(destination, width), via: [...bytes.subarray(at, at + 4)].join('.') });
    at += 4;
  }
  return routes;
}

/** Returns `NETWORK/PREFIX` with the host bits cleared, as RFC 3442 requires. The kernel rejects other routes. */
export function networkCidr(destination: string, prefix: number): string {
  const bytes = addressBytes(destination).map((byte, i) => byte & (0xff00 >> Math.min(8, Math.max(0, prefix - 8 * i))));
  return `${bytes.join('.')}/${prefix}`;
}

/** Returns the first label of a domain name, or undefined if it is not a valid host name. */
export function hostLabel(name: string | undefined): string | undefined {
  const label = name?.split('.')[0]?.toLowerCase();
  return label !== undefined && /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(label) ? label : undefined;
}
