// The messages that the balancers of the members exchange, and their sizes.

/**
 * A small integer that identifies a member inside one agent or simulation. On the wire, a member is identified by the
 * 64 bits of its overlay address that are derived from its key (policy/balance/wire/datagram.ts).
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
  /** The member's `CoreLayout`. All four are 0 if its CPUs are alike. */
  cores: 8,
  fastCores: 9,
  fastPercent: 10,
  slowPercent: 11,
} as const;

/** Length of one entry in a flat array. */
export const ENTRY_FIELDS = 12;

/** Bits of an entry's flags. */
export const FLAG = {
  /** The member accepts no guests: after `block`, or on a head without `noblock`. */
  blocked: 1,
  /** The member is under memory pressure. */
  pressed: 2,
  /** Any further job would take CPU time from a job with `--cores` that runs on the member or waits for it. */
  held: 4,
} as const;

/**
 * Why a member requests capacity: to spread load, to spread load after earlier requests failed (`stuck`), because of
 * memory pressure, because it is leaving, or to start a job at once.
 */
export const ASK_REASONS = ['load', 'stuck', 'memory', 'leave', 'start'] as const;
export type AskReason = (typeof ASK_REASONS)[number];

/** What each of several queued jobs needs. */
export interface SlotSize {
  /** Its CPU demand, where 100 is one CPU. A member counts at most all of its CPUs. */
  readonly weight: number;
  readonly memoryMB: number;
  /** The weight is a reservation by `--cores` rather than an estimate. */
  readonly isReserved: boolean;
}

/** The highest weight that a message can carry. It stands for all CPUs of any member. */
export const MAX_WEIGHT = 0xffff;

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
  /** Requests slots for `jobs` queued jobs. The request stands until they are free. */
  | (SlotSize & {
      readonly kind: 'queue';
      readonly seq: number;
      readonly jobs: number;
      /** The jobs may bring the member up to this many busy CPUs. The home knows better ones than the rest. */
      readonly upTo: number;
      /** The member is to grant no other slot until this request is served. */
      readonly holds: boolean;
      readonly entries: Int32Array;
    })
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
/** Sequence numbers of requests for slots start here. Other requests use lower ones. */
export const SLOT = 0x4000_0000;

export function isSlot(seq: number): boolean {
  return seq >= SLOT && seq < OFFER;
}

/** Maximum size of a load datagram. With IPv6 and UDP headers it fits into the overlay's MTU of 1420. */
export const LOAD_DATAGRAM_BYTES = 1200;
/** Sizes of an entry, of the header, and of the body that lies between them in each kind of message. */
export const ENTRY_BYTES = 27;
/** The further size of an entry that has a core layout. */
export const LAYOUT_BYTES = 8;
const HEADER_BYTES = 4;
const BODY_BYTES = { push: 0, pull: 0, ask: 17, queue: 15, grant: 10, release: 6 } as const;
/** The IPv6 and UDP headers, which count towards the cost of a message. */
const PACKET_BYTES = 48;
/** Maximum number of entries in one message. */
export const MAX_ENTRIES = Math.floor((LOAD_DATAGRAM_BYTES - HEADER_BYTES) / (ENTRY_BYTES + LAYOUT_BYTES));

/** Bytes of a message inside the overlay, headers included. */
export function messageBytes({ kind, entries }: LoadMessage): number {
  let bytes = PACKET_BYTES + HEADER_BYTES + BODY_BYTES[kind];
  for (let at = 0; at < entries.length; at += ENTRY_FIELDS)
    bytes += ENTRY_BYTES + (entries[at + FIELD.cores] === 0 ? 0 : LAYOUT_BYTES);
  return bytes;
}
