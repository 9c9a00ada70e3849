// The DHCP messages and lease terms that the client's state machine and its codec share.

/** A route from a DHCP server (RFC 3442). */
export interface DhcpRoute {
  /** Destination in CIDR form. */
  readonly to: string;
  /** The router. `0.0.0.0` means that the destination is on the link. */
  readonly via: string;
}

/** The settings that a server grants with an address. */
export interface LeaseTerms {
  readonly address: string;
  /** Length of the network's prefix, 1 to 32. */
  readonly prefix: number;
  readonly server: string;
  /** Infinity for a lease that never expires. */
  readonly leaseSeconds: number;
  /** Seconds from the grant until renewing (T1) and rebinding (T2), RFC 2131 §4.4.5. */
  readonly t1: number;
  readonly t2: number;
  readonly routes: readonly DhcpRoute[];
  readonly dns: readonly string[];
  readonly ntp: readonly string[];
  readonly domain?: string;
  readonly hostname?: string;
  readonly mtu?: number;
}

/** The parts of a server's message that the client uses. */
export type DhcpReply =
  | { readonly kind: 'offer' | 'ack'; readonly xid: number; readonly mac: string; readonly terms: LeaseTerms }
  | {
      readonly kind: 'nak';
      readonly xid: number;
      readonly mac: string;
      readonly server: string;
      readonly reason: string;
    };

/** A message that the client sends. */
export interface DhcpRequest {
  readonly kind: 'discover' | 'request' | 'decline' | 'release';
  readonly xid: number;
  /** Seconds since the client began to acquire or renew the address. */
  readonly secs: number;
  /** Lower case, with colons. */
  readonly mac: string;
  /** The client's address, if it may already use it: when renewing, rebinding or releasing. */
  readonly ciaddr?: string;
  /** Option 50. */
  readonly requested?: string;
  /** Option 54. */
  readonly server?: string;
  /** Option 12. */
  readonly hostname?: string;
}
