// The event script for busybox's DHCP client, and the parser of the script's output.
import type { DhcpRoute, LeaseTerms } from '../../../common/model/net/dhcp.ts';
import { isDotted, isHostAddress } from '../../../common/model/net/ipv4.ts';
import { hostLabel, networkCidr, renewalTimes, MIN_LEASE_SECONDS } from './lease-terms.ts';

/**
 * Prints the event name and the environment, each item followed by a NUL. If the write fails because the agent died,
 * the script kills the client, which must not release a lease that the next agent holds.
 */
export const UDHCPC_SCRIPT = `#!/bin/sh
trap '' PIPE
printf 'plumpos-event=%s\\0' "$1" && env -0 && printf 'plumpos-end\\0' || kill -9 $PPID
`;

/** The client has a lease, or must not use any address. */
export type UdhcpcEvent = { readonly kind: 'lease'; readonly terms: LeaseTerms } | { readonly kind: 'none' };

/** Parses the script's output incrementally. */
export class UdhcpcReader {
  #rest = '';
  #event: Map<string, string> | undefined;

  /** Consumes a chunk of output and returns the events that it completes. Unusable events are skipped. */
  read(text: string): UdhcpcEvent[] {
    const parts = (this.#rest + text).split('\0');
    this.#rest = parts.pop() ?? '';
    return parts.flatMap((part) => this.#part(part) ?? []);
  }

  #part(part: string): UdhcpcEvent | undefined {
    if (part.startsWith('plumpos-event=')) this.#event = new Map();
    const cut = part.indexOf('=');
    if (cut > 0) this.#event?.set(part.slice(0, cut), part.slice(cut + 1));
    if (part !== 'plumpos-end' || !this.#event) return undefined;
    const env = this.#event;
    this.#event = undefined;
    const name = env.get('plumpos-event') ?? '';
    if (name === 'deconfig' || name === 'nak' || name === 'leasefail') return { kind: 'none' };
    const terms = name === 'bound' || name === 'renew' ? termsOf(env) : undefined;
    return terms && { kind: 'lease', terms };
  }
}

/** BOOTP servers send no lease time. Renewing once an hour is harmless. */
const DEFAULT_LEASE_SECONDS = 3600;

function termsOf(env: ReadonlyMap<string, string>): LeaseTerms | undefined {
  const address = env.get('ip') ?? '';
  const leaseSeconds = Number(env.get('lease') ?? DEFAULT_LEASE_SECONDS);
  const prefix = Number(env.get('mask') ?? 24);
  const usable = Number.isInteger(prefix) && prefix >= 1 && prefix <= 32 && leaseSeconds >= MIN_LEASE_SECONDS;
  if (!isHostAddress(address) || !usable) return undefined;
  const list = (name: string) => (env.get(name) ?? '').split(' ').filter(isHostAddress);
  const [server = ''] = list('serverid');
  const hostname = hostLabel(env.get('hostname'));
  return {
    address,
    prefix,
    server,
    leaseSeconds,
    ...renewalTimes(leaseSeconds, undefined, undefined),
    routes: routesOf(env.get('staticroutes'), list('router')),
    dns: list('dns'),
    ntp: list('ntpsrv'),
    ...(hostname === undefined ? {} : { hostname }),
  };
}

/** Parses classless routes (`TO/LENGTH VIA TO/LENGTH VIA …`, RFC 3442). Without them, the first router is used. */
function routesOf(classless: string | undefined, routers: readonly string[]): DhcpRoute[] {
  if (classless === undefined) return routers.slice(0, 1).map((via) => ({ to: '0.0.0.0/0', via }));
  const pairs = classless.matchAll(/([\d.]+)\/(\d{1,2}) ([\d.]+)/g);
  return [...pairs].flatMap(([, to = '', length, via = '']) =>
    isDotted(to) && isDotted(via) && Number(length) <= 32 ? [{ to: networkCidr(to, Number(length)), via }] : [],
  );
}
