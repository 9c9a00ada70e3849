// The messages of the membership protocol (SWIM with push-pull synchronisation).
import type { MemberEntry } from './member.ts';

/** The states that gossip carries. Each member decides for itself whether another is `incompatible`. */
export type GossipState = 'alive' | 'suspect' | 'dead' | 'left';

/** A statement about the state of a member, which may be the sender itself. */
export interface Update {
  readonly id: string;
  readonly state: GossipState;
  /** The incarnation the state is about. */
  readonly incarnation: number;
  /** ID of the member that made the claim, used to count independent suspicions. Empty for `alive` and `left`. */
  readonly by: string;
  /** The member's own entry. It is always present for `alive`. */
  readonly entry?: MemberEntry;
}

/** A summary of an entry. Two members compare digests before they send each other whole entries. */
export interface Digest {
  readonly id: string;
  readonly state: GossipState;
  readonly incarnation: number;
  /** The incarnation and version of the summarised entry. */
  readonly entryIncarnation: number;
  readonly version: number;
}

/** A membership message. Updates can be piggybacked on every kind. */
export type Message =
  | { readonly kind: 'ping'; readonly seq: number }
  | { readonly kind: 'ack'; readonly seq: number }
  /** The sender is alive, but could not reach the target of a `ping-req` either. */
  | { readonly kind: 'nack'; readonly seq: number }
  /** Asks the receiver to probe the member with the ID `target`. */
  | { readonly kind: 'ping-req'; readonly seq: number; readonly target: string }
  | { readonly kind: 'gossip' }
  /** The sender's digests of all members with `after` < id ≤ `upto`. An empty string means no bound. */
  | { readonly kind: 'sync'; readonly after: string; readonly upto: string; readonly digests: readonly Digest[] }
  | { readonly kind: 'want'; readonly ids: readonly string[] };

/** Maximum number of IDs in a `sync` or `want`, so that it fits into one datagram with the sender's own entry. */
export const IDS_PER_MESSAGE = 15;

/** Maximum lengths of an entry's fields in gossip. The owner truncates longer values. */
export const ENTRY_LIMITS = {
  name: 63,
  image: 32,
  release: 16,
  kernel: 64,
  criu: 16,
  role: 16,
  endpoints: 8,
  macs: 8,
} as const;
