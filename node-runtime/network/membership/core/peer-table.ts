// The table of the other members, with the probe order and lookup indexes.
import type { Digest, GossipState, Update } from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry, MemberState } from '../../../common/model/member/member.ts';
import type { Refutations } from './patience.ts';

/** This member's view of another member. */
export interface Peer {
  /** The member's own entry, with the highest (incarnation, version) seen. */
  readonly entry: MemberEntry;
  readonly state: MemberState;
  /** The incarnation to which the state applies. */
  readonly incarnation: number;
  /** The member that first reported the state `suspect` or `dead`. */
  readonly by: string;
  /** When the state began, on this member's clock. */
  readonly since: number;
  readonly refutations?: Refutations;
  /** When a datagram last came directly from the member. It is mutable, because every datagram changes it. */
  heard: number;
  /** When a correction about this member's state was last sent. It is mutable too. */
  correctedAt: number;
}

/** Returns a uniform random number in [0, 1). */
export type Random = () => number;

/** All known members except this one, indexed by id, overlay address, MAC and LAN address. */
export class PeerTable {
  readonly #peers = new Map<string, Peer>();
  readonly #byOverlay = new Map<string, string>();
  readonly #byTrait = new Map<string, Set<string>>();
  readonly #random: Random;
  /** The probe order. It is a shuffled round robin, so each member is probed once in n periods (SWIM §4.3). */
  #order: string[] = [];
  #next = 0;
  #living = 0;
  /** Grows whenever a member is added, replaced or removed. */
  changes = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The number of alive and suspect members, not counting this one. */
  get livingCount(): number {
    return this.#living;
  }

  get(id: string): Peer | undefined {
    return this.#peers.get(id);
  }

  at(overlay: string): Peer | undefined {
    return this.#peers.get(this.#byOverlay.get(overlay) ?? '');
  }

  all(): IterableIterator<Peer> {
    return this.#peers.values();
  }

  /** Returns the alive and suspect members. */
  living(): Peer[] {
    return [...this.#peers.values()].filter(isLiving);
  }

  set(peer: Peer): void {
    const { id } = peer.entry;
    const known = this.#peers.get(id);
    this.#living += Number(isLiving(peer)) - Number(known !== undefined && isLiving(known));
    if (known === undefined) this.#order.splice(Math.floor(this.#random() * (this.#order.length + 1)), 0, id);
    else this.#unindex(known.entry);
    this.#peers.set(id, peer);
    this.changes++;
    this.#byOverlay.set(peer.entry.overlay, id);
    for (const trait of traits(peer.entry)) {
      const ids = this.#byTrait.get(trait) ?? new Set();
      this.#byTrait.set(trait, ids.add(id));
    }
  }

  remove(id: string): void {
    const known = this.#peers.get(id);
    if (known === undefined) return;
    if (isLiving(known)) this.#living--;
    this.#unindex(known.entry);
    this.#peers.delete(id);
    this.changes++;
  }

  /** Returns the other members that claim a MAC or LAN address of `entry`. */
  sharing(entry: MemberEntry): { peer: Peer; what: 'mac' | 'address'; value: string }[] {
    return traits(entry).flatMap((trait) =>
      [...(this.#byTrait.get(trait) ?? [])].flatMap((id) => {
        const peer = id === entry.id ? undefined : this.#peers.get(id);
        const [what, value] = trait.split(' ') as ['mac' | 'address', string];
        return peer === undefined ? [] : [{ peer, what, value }];
      }),
    );
  }

  /** Returns the next live member to probe. */
  nextTarget(): Peer | undefined {
    for (let tries = this.#order.length; tries >= 0; tries--) {
      if (this.#next >= this.#order.length) this.#reshuffle();
      const peer = this.#peers.get(this.#order[this.#next++] ?? '');
      if (peer !== undefined && isLiving(peer)) return peer;
    }
    return undefined;
  }

  /** Returns up to `count` random members that satisfy `wanted`. */
  sample(count: number, wanted: (peer: Peer) => boolean): Peer[] {
    const pool = [...this.#peers.values()].filter(wanted);
    const chosen = Math.min(count, pool.length);
    for (let i = 0; i < chosen; i++) swap(pool, i, i + Math.floor(this.#random() * (pool.length - i)));
    return pool.slice(0, chosen);
  }

  #reshuffle(): void {
    this.#order = [...this.#peers.keys()];
    for (let i = this.#order.length - 1; i > 0; i--) swap(this.#order, i, Math.floor(this.#random() * (i + 1)));
    this.#next = 0;
  }

  #unindex(entry: MemberEntry): void {
    if (this.#byOverlay.get(entry.overlay) === entry.id) this.#byOverlay.delete(entry.overlay);
    for (const trait of traits(entry)) {
      const ids = this.#byTrait.get(trait);
      ids?.delete(entry.id);
      if (ids?.size === 0) this.#byTrait.delete(trait);
    }
  }
}

/** Returns true if the member is alive or suspect. */
export function isLiving(peer: Peer): boolean {
  return peer.state === 'alive' || peer.state === 'suspect';
}

/** Returns the update that gossips a member's state. Incompatible members are not gossiped. */
export function updateOf(peer: Peer): Update | undefined {
  if (peer.state === 'incompatible') return undefined;
  return { id: peer.entry.id, state: peer.state, incarnation: peer.incarnation, by: peer.by, entry: peer.entry };
}

/** Returns the digest that represents a member in a sync. */
export function digestOf(entry: MemberEntry, state: GossipState, incarnation: number): Digest {
  return { id: entry.id, state, incarnation, entryIncarnation: entry.incarnation, version: entry.version };
}

function traits(entry: MemberEntry): string[] {
  return [
    ...entry.macs.map((mac) => `mac ${mac}`),
    ...entry.endpoints.map((endpoint) => `address ${endpoint.address}`),
  ];
}

function swap<T>(list: T[], a: number, b: number): void {
  const held = list[a] as T;
  list[a] = list[b] as T;
  list[b] = held;
}
