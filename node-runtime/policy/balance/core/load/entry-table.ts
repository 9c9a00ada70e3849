// A fixed-size table of the load entries of other members.
import { ENTRY_FIELDS, FIELD, FLAG, type Handle } from '../../../../common/model/member/load-message.ts';
import { STANDARD_SPEED } from '../../../../common/model/cpu/speed.ts';
import { demandIn } from './load-entry.ts';
import { slowness, type CpuDemand } from './slowness.ts';

const EMPTY = -1;

/** The eviction policy: which entries a full set keeps. */
type EvictionPolicy = 'newest' | 'slowest';

/** A table has `sets` (a power of two) times `ways` slots. */
export interface TableShape {
  readonly sets: number;
  readonly ways: number;
  readonly keeps: EvictionPolicy;
  /** Differs between members, so that each keeps a different sample. */
  readonly salt: number;
  /** The entry of a member without work is valid this many times as long. */
  readonly idleFactor?: number;
}

/**
 * A set-associative table of load entries. It holds every member of a small cluster and a random sample of a large
 * one, which is enough to find a member with spare capacity. A salted hash assigns each member to a set, and a full
 * set evicts its oldest (or least crowded) entry. Memory and time are therefore bounded for any cluster size.
 */
export class EntryTable {
  readonly size: number;
  readonly #shape: TableShape;
  readonly #shift: number;
  readonly #fields: Int32Array;
  /** When each entry was measured, on this member's clock (ms). */
  readonly #measuredMs: Float64Array;
  /** The slowness of each entry, cached because it is read so often. */
  readonly #slow: Float64Array;
  #usedSlots: readonly number[] = [];

  constructor(shape: TableShape) {
    this.#shape = shape;
    this.size = shape.sets * shape.ways;
    this.#shift = 32 - Math.log2(shape.sets);
    this.#fields = new Int32Array(this.size * ENTRY_FIELDS).fill(EMPTY);
    this.#measuredMs = new Float64Array(this.size).fill(Number.NEGATIVE_INFINITY);
    this.#slow = new Float64Array(this.size).fill(-1);
  }

  /** The slots that hold an entry, in ascending order. In a small cluster most slots are empty. */
  get usedSlots(): readonly number[] {
    return this.#usedSlots;
  }

  /**
   * Stores the entry at index `at` of a flat list, unless a newer one is known.
   * @param first the entry comes directly from its owner. It then also replaces an entry of the same version, because
   * the load can change without a new version.
   * @returns whether the entry is news: its member has work, is new, or has other flags than before
   */
  merge(list: Int32Array, at: number, now: number, first: boolean): boolean {
    const member = list[at + FIELD.member] as number;
    const slot = this.#find(member);
    const measuredMs = now - (list[at + FIELD.ageMs] as number);
    const slow = slowness(demandIn(list, at));
    const occupant = this.#fields[slot * ENTRY_FIELDS] as number;
    if (occupant === member) {
      const older = this.#fields[slot * ENTRY_FIELDS + FIELD.version] as number;
      const version = list[at + FIELD.version] as number;
      if (first ? version < older : version <= older) return false;
    } else if (occupant !== EMPTY && !this.#canEvict(slot, measuredMs, slow)) return false;
    const hasOtherFlags = occupant === member && this.get(slot, FIELD.flags) !== list[at + FIELD.flags];
    if (occupant === EMPTY) this.#usedSlots = [...this.#usedSlots, slot].toSorted((a, b) => a - b);
    for (let field = 0; field < ENTRY_FIELDS; field++)
      this.#fields[slot * ENTRY_FIELDS + field] = list[at + field] as number;
    this.#measuredMs[slot] = measuredMs;
    this.#slow[slot] = slow;
    return occupant === EMPTY || hasOtherFlags || list[at + FIELD.work] !== 0;
  }

  /** Returns the member in a slot, or undefined if the slot is empty or older than `maxAgeMs`. */
  memberAt(slot: number, now: number, maxAgeMs: number): Handle | undefined {
    const member = this.#fields[slot * ENTRY_FIELDS] as number;
    const factor = this.#fields[slot * ENTRY_FIELDS + FIELD.work] === 0 ? (this.#shape.idleFactor ?? 1) : 1;
    return member === EMPTY || now - (this.#measuredMs[slot] as number) > factor * maxAgeMs ? undefined : member;
  }

  get(slot: number, field: number): number {
    return this.#fields[slot * ENTRY_FIELDS + field] as number;
  }

  demandAt(slot: number): CpuDemand {
    return demandIn(this.#fields, slot * ENTRY_FIELDS);
  }

  slownessAt(slot: number): number {
    return this.#slow[slot] as number;
  }

  capacityAt(slot: number): number {
    return (this.get(slot, FIELD.cpus) * this.get(slot, FIELD.speed)) / STANDARD_SPEED;
  }

  /** Returns whether the entry says that the member takes guests. */
  isOpen(slot: number): boolean {
    return (this.get(slot, FIELD.flags) & (FLAG.blocked | FLAG.pressed)) === 0;
  }

  ageAt(slot: number, now: number): number {
    return now - (this.#measuredMs[slot] as number);
  }

  /** Returns the slot of a member, or -1. */
  slotOf(member: Handle): number {
    const slot = this.#find(member);
    return this.#fields[slot * ENTRY_FIELDS] === member ? slot : -1;
  }

  /** Copies an entry to index `at` of a flat list, with its current age. */
  copy(slot: number, list: Int32Array, at: number, now: number): void {
    for (let field = 0; field < ENTRY_FIELDS; field++)
      list[at + field] = this.#fields[slot * ENTRY_FIELDS + field] as number;
    list[at + FIELD.ageMs] = Math.max(0, Math.round(this.ageAt(slot, now)));
  }

  /** Adjusts a member's entry for a migrated job, until its next entry arrives. */
  addWork(member: Handle, work: number): void {
    const slot = this.slotOf(member);
    if (slot < 0) return;
    this.#fields[slot * ENTRY_FIELDS + FIELD.work] = Math.max(0, this.get(slot, FIELD.work) + work);
    this.#slow[slot] = slowness(this.demandAt(slot));
  }

  forget(member: Handle): void {
    const slot = this.slotOf(member);
    if (slot < 0) return;
    this.#fields.fill(EMPTY, slot * ENTRY_FIELDS, (slot + 1) * ENTRY_FIELDS);
    this.#measuredMs[slot] = Number.NEGATIVE_INFINITY;
    this.#slow[slot] = -1;
    this.#usedSlots = this.#usedSlots.filter((used) => used !== slot);
  }

  /** Returns the member's own slot, otherwise an empty one, otherwise the next one to evict. */
  #find(member: Handle): number {
    const { ways, salt, sets } = this.#shape;
    const set = sets === 1 ? 0 : Math.imul(member ^ salt, 0x9e3779b1) >>> this.#shift;
    const first = set * ways;
    const priorities = this.#shape.keeps === 'newest' ? this.#measuredMs : this.#slow;
    let victim = first;
    for (let slot = first; slot < first + ways; slot++) {
      if (this.#fields[slot * ENTRY_FIELDS] === member) return slot;
      if ((priorities[slot] as number) < (priorities[victim] as number)) victim = slot;
    }
    return victim;
  }

  #canEvict(slot: number, measuredMs: number, slow: number): boolean {
    if (this.#shape.keeps === 'newest') return measuredMs > (this.#measuredMs[slot] as number);
    return slow > (this.#slow[slot] as number);
  }
}
