// Holds one member's knowledge of the load of the others, and selects the entries that it gossips.
import { ENTRY_FIELDS, FIELD, type Handle } from '../../../../common/model/member/load-message.ts';
import { EntryTable } from './entry-table.ts';
import type { BalanceSettings } from '../settings.ts';

/** The sample has 32 sets of 4 entries. 128 entries estimate the mean to within a few percent. */
const SETS = 32;
const WAYS = 4;
/** Every member tracks this many of the most crowded members, because that is where jobs wait. */
const CROWDED = 4;
const FRESH_MS = 3000;

type ViewSettings = Pick<BalanceSettings, 'maxAgeMs' | 'entriesPerMessage'> &
  Partial<Pick<BalanceSettings, 'restPeriods'>>;

/** The load entries received by gossip. */
export class LoadView {
  /** A random sample of the members. */
  readonly sample: EntryTable;
  /** The most crowded members known. */
  readonly crowded: EntryTable;
  /** When the last entry arrived that shows work or a change. */
  newsMs = Number.NEGATIVE_INFINITY;
  readonly #idleFactor: number;
  readonly #self: Handle;
  readonly #settings: ViewSettings;
  readonly #random: () => number;

  constructor(self: Handle, settings: ViewSettings, random: () => number) {
    this.#idleFactor = settings.restPeriods ?? 1;
    const salt = Math.floor(random() * 2 ** 31);
    this.sample = new EntryTable({ sets: SETS, ways: WAYS, keeps: 'newest', salt, idleFactor: this.#idleFactor });
    this.crowded = new EntryTable({ sets: 1, ways: CROWDED, keeps: 'slowest', salt });
    this.#self = self;
    this.#settings = settings;
    this.#random = random;
  }

  /** Merges received entries, the sender's own first. `known` filters out dead and unknown members. */
  merge(entries: Int32Array, now: number, known: (member: Handle) => boolean): void {
    for (let at = 0; at < entries.length; at += ENTRY_FIELDS) {
      const member = entries[at + FIELD.member] as number;
      const maxAgeMs = this.#settings.maxAgeMs * (entries[at + FIELD.work] === 0 ? this.#idleFactor : 1);
      if (member === this.#self || (entries[at + FIELD.ageMs] as number) > maxAgeMs) continue;
      if (!known(member)) continue;
      if (this.sample.merge(entries, at, now, at === 0)) this.newsMs = now;
      this.crowded.merge(entries, at, now, at === 0);
    }
  }

  /**
   * Builds a gossip message of bounded length: the own entry, the crowded members, and a random run of the sample.
   * @param received entries that the peer has just sent; these are included only if a newer version is known
   */
  gossipEntries(own: Int32Array, now: number, received?: Int32Array): Int32Array {
    const maxEntries = this.#settings.entriesPerMessage;
    const list = new Int32Array(maxEntries * ENTRY_FIELDS);
    list.set(own.subarray(0, ENTRY_FIELDS));
    let count = 1;
    for (const slot of this.crowded.usedSlots)
      if (count < maxEntries && this.#isWorthSending(this.crowded, slot, now, received))
        this.crowded.copy(slot, list, count++ * ENTRY_FIELDS, now);
    const start = Math.floor(this.#random() * this.sample.size);
    const { usedSlots } = this.sample;
    const first = Math.max(
      0,
      usedSlots.findIndex((slot) => slot >= start),
    );
    // Fresh entries go first, so that they reach many members before they expire.
    for (const [minAgeMs, maxAgeMs] of [
      [0, FRESH_MS],
      [FRESH_MS, this.#settings.maxAgeMs * this.#idleFactor],
    ] as const)
      for (let step = 0; step < usedSlots.length && count < maxEntries; step++) {
        const slot = usedSlots[(first + step) % usedSlots.length] as number;
        const age = this.sample.ageAt(slot, now);
        if (
          age < minAgeMs ||
          age >= maxAgeMs ||
          this.#isCrowded(slot) ||
          !this.#isWorthSending(this.sample, slot, now, received)
        )
          continue;
        this.sample.copy(slot, list, count++ * ENTRY_FIELDS, now);
      }
    return list.subarray(0, count * ENTRY_FIELDS);
  }

  /** Returns a member's entry with its current age, or undefined if no recent one is known. */
  entryOf(member: Handle, now: number): Int32Array | undefined {
    for (const table of [this.sample, this.crowded]) {
      const slot = table.slotOf(member);
      if (slot < 0 || table.memberAt(slot, now, this.#settings.maxAgeMs) === undefined) continue;
      const entry = new Int32Array(ENTRY_FIELDS);
      table.copy(slot, entry, 0, now);
      return entry;
    }
    return undefined;
  }

  /** Forgets a member that died or left. */
  forget(member: Handle): void {
    this.sample.forget(member);
    this.crowded.forget(member);
  }

  addWork(member: Handle, work: number): void {
    this.sample.addWork(member, work);
    this.crowded.addWork(member, work);
  }

  /** An entry that is also in the crowded table is already part of the message. */
  #isCrowded(slot: number): boolean {
    return this.crowded.slotOf(this.sample.get(slot, FIELD.member)) >= 0;
  }

  #isWorthSending(table: EntryTable, slot: number, now: number, received: Int32Array | undefined): boolean {
    const member = table.memberAt(slot, now, this.#settings.maxAgeMs);
    if (member === undefined) return false;
    if (received === undefined) return true;
    for (let at = 0; at < received.length; at += ENTRY_FIELDS)
      if (received[at] === member) return table.get(slot, FIELD.version) > (received[at + FIELD.version] as number);
    return true;
  }
}
