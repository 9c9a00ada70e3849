// The types and constants of the SSDP messages that members exchange.
import type { Endpoint } from '../../../common/model/member/member.ts';

/** A member announces its presence or its departure, searches for members, or responds to a search. */
export type AnnouncementKind = 'alive' | 'bye' | 'search' | 'response';

/** How the message was sent. The receiver cannot see that, and needs it to know whether multicast works. */
export type Via = 'multicast' | 'broadcast' | 'unicast';

/** The data that a member announces about itself. */
export interface AnnouncedSelf {
  readonly protocol: number;
  /** The WireGuard public key in base64, which is the member's identity. */
  readonly publicKey: string;
  /** The UDP port of its WireGuard interface, on all its addresses. */
  readonly port: number;
  readonly name: string;
  readonly image: string;
}

/** One verified and decoded message. */
export interface Announcement extends AnnouncedSelf {
  readonly kind: AnnouncementKind;
  readonly via: Via;
  /** The addresses that the sender claims to have. */
  readonly endpoints: readonly Endpoint[];
  /** A random ID that changes at every start of the sender's agent. */
  readonly bootId: string;
  /** Increases with every message of one boot ID. */
  readonly seq: number;
}

/** The SSDP service type that all members offer and search for (the ST and NT headers). */
export const SERVICE = 'urn:plumpos:service:member:1';

/** The maximum number of LAN addresses in one message. */
export const MAX_ENDPOINTS = 8;
