// The member state machine: applies updates, runs suspicions, and resolves duplicate MACs and addresses.
import type { Clock } from '../../../common/base/clock.ts';
import type { Update } from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';
import type { GossipQueue } from './queue.ts';
import { newerEntry, overrides } from './update.ts';
import type { LocalHealth } from './local-health.ts';
import type { MembershipEvent } from './membership-event.ts';
import { firstBooted } from './numbers.ts';
import { patienceFor, withRefutation } from './patience.ts';
import { isLiving, type Peer, type PeerTable, updateOf } from './peer-table.ts';
import type { Settings } from './settings.ts';
import { failoverAllowanceMs, minSuspicionMs, slownessAllowanceMs, Suspicion } from './suspicion.ts';

export interface RosterDeps {
  readonly clock: Clock;
  readonly settings: Settings;
  readonly health: LocalHealth;
  readonly table: PeerTable;
  readonly queue: GossipQueue;
  readonly self: () => MemberEntry;
  /** Called when an update has been queued for gossip. */
  readonly news: () => void;
  /** Tells a suspect about the suspicion, so that it can refute. */
  readonly accuse: (peer: Peer) => void;
  /** Called when another member has raised a suspicion against `peer`. */
  readonly doubted: (peer: Peer) => void;
  readonly event: (event: MembershipEvent) => void;
}

/** A MAC or address that two entries share, which is a reason to check whether the older one is still alive. */
interface Duplicate {
  readonly other: MemberEntry;
  readonly what: 'mac' | 'address';
  readonly value: string;
}

/** How often a suspicion is extended because our timer fired late or the suspect was heard. */
const MAX_EXTENSIONS = 3;
/** The extension after a late timer, in periods. */
const GRACE_PERIODS = 1;
/** An incompatible member is removed after this many recontact intervals of silence. */
const FOREIGN_SILENCE = 12;
/** The older of two duplicate entries gets this fraction of the minimum suspicion timeout. */
const DUPLICATE_TIMEOUT_FACTOR = 0.5;

/** Merges updates into the peer table, and queues those that are new for gossip. */
export class Roster implements Disposable {
  readonly #deps: RosterDeps;
  readonly #suspicions = new Map<string, { timer: Suspicion; extensions: number }>();
  readonly #duplicates = new Map<string, Duplicate>();
  /** The number of members that appeared since the last `takeMet`. New members make an early sync worthwhile. */
  #met = 0;

  constructor(deps: RosterDeps) {
    this.#deps = deps;
  }

  takeMet(): number {
    const met = this.#met;
    this.#met = 0;
    return met;
  }

  /**
   * Merges an update from another member. A death report about a member that we have just heard counts only as a
   * suspicion, because a member that was cut off believes everyone else to be dead.
   */
  merge(update: Update): void {
    const known = this.#deps.table.get(update.id);
    if (known === undefined) return this.#meet(update);
    const early = update.state === 'dead' && isLiving(known) && this.#heardRecently(known);
    this.#apply(known, early ? { ...update, state: 'suspect' } : update);
  }

  #apply(known: Peer, update: Update): void {
    const fresh = update.entry !== undefined && newerEntry(update.entry, known.entry);
    const entry = fresh ? update.entry : known.entry;
    const judged = { incarnation: known.incarnation, state: known.state === 'incompatible' ? 'alive' : known.state };
    if (overrides(update, judged)) {
      this.#transition(known, { ...known, entry, state: update.state, incarnation: update.incarnation, by: update.by });
    } else if (fresh) {
      this.#deps.table.set({ ...known, entry });
      this.#gossip({ ...known, entry });
      this.#deps.event({ type: 'changed', entry });
    } else if (update.state === 'suspect' && known.state === 'suspect' && update.incarnation === known.incarnation) {
      // An independent suspicion counts as a confirmation, and is gossiped so that others count it too (Lifeguard
      // §IV.B).
      if (this.#suspicions.get(update.id)?.timer.confirm(update.by) === true) this.#queue(update);
    }
  }

  /** Suspects `peer` because it did not answer our probe. */
  suspect(peer: Peer): void {
    const now = this.#deps.table.get(peer.entry.id);
    if (now === undefined || !isLiving(now)) return;
    const { id } = peer.entry;
    this.#apply(now, { id, state: 'suspect', incarnation: now.incarnation, by: this.#deps.self().id });
  }

  /** Records a member that uses another protocol version. */
  incompatible(entry: MemberEntry): void {
    const { clock, table } = this.#deps;
    const now = clock.now();
    const known = table.get(entry.id);
    this.#suspicions.get(entry.id)?.timer[Symbol.dispose]();
    this.#suspicions.delete(entry.id);
    const peer: Peer = {
      incarnation: known?.incarnation ?? 0,
      by: '',
      since: known?.state === 'incompatible' ? known.since : now,
      correctedAt: 0,
      entry,
      state: 'incompatible',
      heard: now,
    };
    table.set(peer);
    if (known?.state !== 'incompatible') this.#deps.event({ type: 'incompatible', entry });
  }

  /** Removes members that have been gone for a long time. */
  reap(): void {
    const { clock, settings, table } = this.#deps;
    const now = clock.now();
    for (const peer of table.all()) {
      const gone =
        peer.state === 'incompatible'
          ? now - peer.heard > FOREIGN_SILENCE * settings.recontactMs
          : !isLiving(peer) && now - peer.since > settings.keepGoneMs;
      if (gone) this.#forget(peer.entry.id);
    }
  }

  /** Restarts the suspicion timers that {@link [Symbol.dispose]} stopped. */
  resume(): void {
    for (const peer of this.#deps.table.all()) if (peer.state === 'suspect') this.#startSuspicion(peer);
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#suspicions.values()) timer[Symbol.dispose]();
    this.#suspicions.clear();
  }

  #meet(update: Update): void {
    // A dead or departed member that we never knew is not added.
    if (update.entry === undefined || update.state === 'dead' || update.state === 'left') return;
    const { entry } = update;
    if (entry.protocol !== this.#deps.self().protocol) return this.incompatible(entry);
    const now = this.#deps.clock.now();
    const { state, incarnation, by } = update;
    const peer: Peer = { entry, state, incarnation, by, since: now, heard: now, correctedAt: 0 };
    this.#deps.table.set(peer);
    this.#met++;
    this.#deps.event({ type: 'joined', entry });
    if (state === 'suspect') this.#startSuspicion(peer);
    this.#gossip(peer);
    this.#findDuplicates(peer);
  }

  #transition(before: Peer, after: Peer): void {
    const { clock, table, event } = this.#deps;
    const { entry } = after;
    if (entry.protocol !== this.#deps.self().protocol) return this.incompatible(entry);
    const since = clock.now();
    const hasRefuted = ['suspect', 'dead'].includes(before.state) && after.incarnation > before.incarnation;
    const peer = { ...after, since, ...(hasRefuted && { refutations: withRefutation(before.refutations, since) }) };
    table.set(peer);
    this.#suspicions.get(entry.id)?.timer[Symbol.dispose]();
    this.#suspicions.delete(entry.id);
    this.#gossip(peer);
    if (peer.state === 'suspect') {
      this.#startSuspicion(peer);
      if (before.state === 'alive') event({ type: 'suspect', entry });
      if (peer.by !== this.#deps.self().id) this.#deps.doubted(peer);
    } else if (peer.state === 'alive') {
      if (!isLiving(before)) {
        this.#met++;
        event({ type: 'back', entry });
      }
      this.#resolveDuplicate(peer, true);
    } else {
      if (before.state !== peer.state) event({ type: peer.state as 'dead' | 'left', entry });
      this.#resolveDuplicate(peer, false);
    }
  }

  #startSuspicion(peer: Peer): void {
    const { clock, table, health } = this.#deps;
    const settings = { ...this.#deps.settings, periodMs: this.#deps.settings.periodMs * health.pace.factor };
    const { id } = peer.entry;
    const doubted = this.#duplicates.has(id);
    const effective = doubted
      ? { ...settings, suspicionMult: settings.suspicionMult * DUPLICATE_TIMEOUT_FACTOR, suspicionMaxMult: 1 }
      : settings;
    const slownessMs = Math.max(
      slownessAllowanceMs(settings, peer.entry.abi),
      (patienceFor(peer.refutations, clock.now()) - 1) * settings.periodMs,
    );
    const extraMs = doubted ? 0 : failoverAllowanceMs(settings, peer.entry.endpoints.length) + slownessMs;
    const of = { members: table.livingCount + 1, by: peer.by, extraMs };
    const timer = new Suspicion(clock, effective, of, {
      finalWarning: () => this.#finalWarning(id),
      expired: (late) => this.#expired(id, late),
    });
    this.#suspicions.set(id, { timer, extensions: 0 });
  }

  #finalWarning(id: string): void {
    const peer = this.#deps.table.get(id);
    if (peer?.state === 'suspect') this.#deps.accuse(peer);
  }

  #expired(id: string, late: number): void {
    const { settings, health, table } = this.#deps;
    const peer = table.get(id);
    const suspicion = this.#suspicions.get(id);
    if (peer?.state !== 'suspect' || suspicion === undefined) return;
    // Extend the suspicion if we were stalled, as the refutation may be unread, or if the suspect still talks to us.
    const asleep = late > settings.lateMs;
    const heardRecently = peer.heard > peer.since && this.#heardRecently(peer);
    if ((asleep || heardRecently) && suspicion.extensions++ < MAX_EXTENSIONS) {
      if (asleep) health.change(1);
      // Datagrams that arrived during a stall are read at once, so a short extension is enough.
      return suspicion.timer.extend(heardRecently ? minSuspicionMs(settings, 1) : GRACE_PERIODS * settings.periodMs);
    }
    this.#apply(peer, { id, state: 'dead', incarnation: peer.incarnation, by: this.#deps.self().id });
  }

  /** Returns true if the member was heard within the minimum suspicion timeout. */
  #heardRecently(peer: Peer): boolean {
    const { clock, settings } = this.#deps;
    return clock.now() - peer.heard < minSuspicionMs(settings, 1);
  }

  /**
   * A member with the MAC of another one is usually the same machine after a reboot. The older entry is suspected, and
   * removed if it does not refute. If it does, two machines share a MAC or address, and an event reports that.
   */
  #findDuplicates(peer: Peer): void {
    const { table } = this.#deps;
    const self = this.#deps.self();
    for (const { peer: twin, ...shared } of table.sharing(peer.entry)) {
      // An entry that is no longer live always yields. After a leave and a join, the boot time is the same but the key
      // is new.
      const older = isLiving(twin) && firstBooted(peer.entry, twin.entry) === peer.entry ? peer : twin;
      this.#checkDuplicate(older, { other: older === peer ? twin.entry : peer.entry, ...shared });
    }
    for (const { peer: twin, ...shared } of table.sharing(self)) {
      if (twin.entry.id === peer.entry.id && firstBooted(peer.entry, self) === peer.entry)
        this.#checkDuplicate(peer, { other: self, ...shared });
    }
  }

  #checkDuplicate(older: Peer, duplicate: Duplicate): void {
    const { id } = older.entry;
    if (isLiving(older)) {
      if (this.#duplicates.has(id)) return;
      this.#duplicates.set(id, duplicate);
      this.suspect(older);
    } else if (duplicate.what === 'mac' && older.state !== 'incompatible') this.#replaced(older.entry);
  }

  #resolveDuplicate(peer: Peer, lives: boolean): void {
    const { id } = peer.entry;
    const duplicate = this.#duplicates.get(id);
    if (duplicate === undefined) return;
    this.#duplicates.delete(id);
    if (lives) this.#deps.event({ type: 'twice', entry: peer.entry, ...duplicate });
    else if (duplicate.what === 'mac') this.#replaced(peer.entry);
  }

  #replaced(entry: MemberEntry): void {
    this.#forget(entry.id);
    this.#deps.event({ type: 'replaced', entry });
  }

  #forget(id: string): void {
    this.#suspicions.get(id)?.timer[Symbol.dispose]();
    this.#suspicions.delete(id);
    this.#duplicates.delete(id);
    this.#deps.table.remove(id);
  }

  #gossip(peer: Peer): void {
    const update = updateOf(peer);
    if (update === undefined) return;
    // Only `alive` carries the entry. Members that do not know the peer have no use for its suspicion or death.
    const { entry, ...bare } = update;
    this.#queue(update.state === 'alive' ? { ...bare, ...(entry === undefined ? {} : { entry }) } : bare);
  }

  #queue(update: Update): void {
    this.#deps.queue.add(update);
    this.#deps.news();
  }
}
