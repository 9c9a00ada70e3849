// The messages that the balancers of the members exchange, and their sizes.

/**
 * A small integer that identifies a member inside one agent or simulation. On the wire, a member is identified by the
 * 64 bits of its overlay address that are derived from its key (balance/wire/datagram.ts).
 */
export type Handle = number;

/**
 * The offsets of a load entry's fields in a flat array. A member handles thousands of entries per minute, and
 * allocating them as objects would cost more than the balancing itself.
 */
export const FIELD = {
  member: 0,
  /** Starts at the owner's boot time and grows no faster than time, so entries after a reboot are newer. */
  version: 1,
  /** Milliseconds since the owner published the entry. */
  ageMs: 2,
  /** CPU demand, where 100 is one CPU-bound process. It is the slowly falling mean (`LoadMeter.shown`). */
  work: 3,
  /** Speed of one CPU, where 10 000 is the reference. */
  speed: 4,
  cpus: 5,
  /** Memory available to a new job, in MB. */
  freeMB: 6,
  flags: 7,
} as const;

/** Length of one entry in a flat array. */
export const ENTRY_FIELDS = 8;

/** Bits of an entry's flags. */
export const FLAG = {
  /** The member accepts no guests: after `block`, or on a head without `noblock`. */
  blocked: 1,
  /** The member is under memory pressure. */
  pressed: 2,
} as const;

/**
 * Why a member requests capacity: to spread load, to spread load after earlier requests failed (`stuck`), because of
 * memory pressure, because it is leaving, to start a job at once, or for queued jobs that wait for a free CPU (`slot`).
 */
export const ASK_REASONS = ['load', 'stuck', 'memory', 'leave', 'start', 'slot'] as const;
export type AskReason = (typeof ASK_REASONS)[number];

/** A balancer message. `entries` is a flat array ({@link FIELD}) that begins with the sender's own entry. */
export type LoadMessage =
  /** Gossip, answered by `pull`. */
  | { readonly kind: 'push'; readonly entries: Int32Array }
  | { readonly kind: 'pull'; readonly entries: Int32Array }
  /** Requests capacity for `jobs` jobs, each with at most this CPU use (100 is one CPU) and memory. */
  | {
      readonly kind: 'ask';
      readonly seq: number;
      readonly reason: AskReason;
      readonly jobs: number;
      readonly weight: number;
      readonly memoryMB: number;
      /** The sender's estimate of the cluster's mean work per reference CPU. */
      readonly mean: number;
      readonly entries: Int32Array;
    }
  /** Reserves capacity for `jobs` jobs of the requested weight, or for none. `seq` ≥ {@link OFFER} is an offer. */
  | {
      readonly kind: 'grant';
      readonly seq: number;
      readonly jobs: number;
      /** The sender's CPU demand including its other reservations, but without these jobs. */
      readonly promised: number;
      readonly entries: Int32Array;
    }
  /** Returns reserved capacity for `jobs` jobs that the sender will not use. */
  | { readonly kind: 'release'; readonly seq: number; readonly jobs: number; readonly entries: Int32Array };

/** Sequence numbers of unrequested offers, which the offering member chooses, start here. Requests use lower ones. */
export const OFFER = 0x8000_0000;
/** A request for slots has this sequence number plus the memory of each job in MB. Other requests use lower ones. */
export const SLOT = 0x4000_0000;
export const MAX_SLOT_MB = OFFER - SLOT - 1;

export function isSlot(seq: number): boolean {
  return seq >= SLOT && seq < OFFER;
}

/** Maximum size of a load datagram. With IPv6 and UDP headers it fits into the overlay's MTU of 1420. */
export const LOAD_DATAGRAM_BYTES = 1200;
/** Sizes of an entry, of the header, and of the body that lies between them in each kind of message. */
export const ENTRY_BYTES = 27;
const HEADER_BYTES = 4;
const BODY_BYTES = { push: 0, pull: 0, ask: 17, grant: 10, release: 6 } as const;
/** The IPv6 and UDP headers, which count towards the cost of a message. */
const PACKET_BYTES = 48;
/** Maximum number of entries in one message. */
export const MAX_ENTRIES = Math.floor((LOAD_DATAGRAM_BYTES - HEADER_BYTES) / ENTRY_BYTES);

/** Bytes of a message inside the overlay, headers included. */
export function messageBytes(message: LoadMessage): number {
  const entries = message.entries.length / ENTRY_FIELDS;
  return PACKET_BYTES + HEADER_BYTES + BODY_BYTES[message.kind] + entries * ENTRY_BYTES;
}
