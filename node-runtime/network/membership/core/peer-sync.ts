// Anti-entropy: contacts newly announced and dead members, and runs the periodic push-pull sync.
import type { Clock } from '../../../common/base/clock.ts';
import {
  type Digest,
  IDS_PER_MESSAGE,
  type Message,
  type Update,
} from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';
import { compare, type Range, toRanges } from './sync.ts';
import type { OwnEntry } from './own-entry.ts';
import { digestOf, isLiving, type Peer, type PeerTable, type Random, updateOf } from './peer-table.ts';
import type { Settings } from './settings.ts';

/** A member that discovery has seen, and the address at which to contact it. */
export interface Hint extends Partial<Pick<MemberEntry, 'name' | 'endpoints'>> {
  readonly id: string;
  readonly overlay: string;
}

export interface PeerSyncDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly settings: Settings;
  readonly table: PeerTable;
  readonly own: OwnEntry;
  /** Sends a message with these updates only. Returns how many of them fitted. */
  readonly send: (to: string, message: Message, updates: readonly Update[]) => number;
}

/** The maximum number of announced members that are remembered. The least recently announced one is evicted. */
const MAX_HINTS = 4096;
/** The maximum number of entries in the answer to one `sync`. A newcomer gets the rest in later syncs. */
const MAX_SYNC_ENTRIES = 256;

/**
 * Returns the sync interval. Above 32 members it is multiplied by ⌈log2 n − log2 32⌉ + 1 (memberlist's
 * `pushPullScale`).
 */
function syncEveryMs(settings: Settings, members: number): number {
  return members <= 32 ? settings.syncMs : settings.syncMs * (Math.ceil(Math.log2(members) - 5) + 1);
}

/** Handles all communication with other members except probes and gossip. */
export class PeerSync {
  readonly #deps: PeerSyncDeps;
  readonly #hints = new Map<string, Hint>();
  readonly #tried = new Map<string, number>();
  #nextSync = 0;
  #hasSyncedWithNew = false;

  constructor(deps: PeerSyncDeps) {
    this.#deps = deps;
  }

  /** Records an announced member, and contacts it at once if it is new. */
  meet(hint: Hint): void {
    const known = this.#deps.table.get(hint.id);
    if (hint.id === this.#deps.own.entry.id || (known !== undefined && isLiving(known))) return;
    const isNew = !this.#hints.delete(hint.id);
    this.#hints.set(hint.id, hint);
    const oldest = this.#hints.keys().next().value;
    if (this.#hints.size > MAX_HINTS && oldest !== undefined) this.forget(oldest);
    if (isNew) this.#contact(hint);
  }

  /** Returns the announced member at an overlay address. */
  hintAt(overlay: string): Hint | undefined {
    for (const hint of this.#hints.values()) if (hint.overlay === overlay) return hint;
    return undefined;
  }

  /** Stops contacting an announced member. */
  forget(id: string): void {
    this.#hints.delete(id);
    this.#tried.delete(id);
  }

  /**
   * Runs once per period.
   * @param met the number of members that appeared since the last call; if there are any, more may exist, so the next
   * sync comes early
   */
  tick(met: number): void {
    const { clock, random, settings, table } = this.#deps;
    const now = clock.now();
    this.#hasSyncedWithNew = false;
    this.#recontact(now);
    if (met > 0) this.#nextSync = Math.min(this.#nextSync, now + settings.periodMs * (1 + random()));
    if (now < this.#nextSync) return;
    const [partner] = table.sample(1, isLiving);
    if (partner === undefined) return;
    this.#nextSync = now + syncEveryMs(settings, table.livingCount + 1) * (0.75 + random() / 2);
    this.#syncWith(partner.entry.overlay);
  }

  /** Answers a `sync`: sends what the other member lacks, and requests what it has in a newer version. */
  answerSync(from: string, range: Range): void {
    const { tell, ask } = compare(range, this.#digests());
    if (ask.length > 0) this.#deps.send(from, { kind: 'want', ids: ask.slice(0, IDS_PER_MESSAGE) }, []);
    this.tell(from, tell);
  }

  /** Sends our information about these members. */
  tell(to: string, ids: readonly string[]): void {
    const { own, random, table, send } = this.#deps;
    // If there are too many, start at a random position, so that a repeated request gets a different part.
    const start = ids.length > MAX_SYNC_ENTRIES ? Math.floor(random() * ids.length) : 0;
    const run = [...ids.slice(start), ...ids.slice(0, start)].slice(0, MAX_SYNC_ENTRIES);
    let updates = run.flatMap((id) => {
      const peer = table.get(id);
      const update = id === own.entry.id ? own.update() : peer && updateOf(peer);
      return update === undefined ? [] : [update];
    });
    while (updates.length > 0) {
      const sent = send(to, { kind: 'gossip' }, updates);
      if (sent === 0) return;
      updates = updates.slice(sent);
    }
  }

  #recontact(now: number): void {
    const { settings, table } = this.#deps;
    const dead = [...table.all()].filter((peer) => peer.state === 'dead').map(hintOf);
    for (const hint of this.#hints.values()) {
      const known = table.get(hint.id);
      if (known !== undefined && known.state !== 'incompatible') this.#hints.delete(hint.id);
    }
    const due = [...dead, ...this.#hints.values()]
      .map((hint) => ({ hint, tried: this.#tried.get(hint.id) ?? 0 }))
      .filter(({ tried }) => now - tried >= settings.recontactMs)
      .sort((a, b) => a.tried - b.tried);
    for (const { hint } of due.slice(0, settings.recontactsPerPeriod)) this.#contact(hint);
    if (this.#tried.size > 2 * MAX_HINTS) this.#tried.clear();
  }

  #contact(hint: Hint): void {
    const { clock, own, table, send } = this.#deps;
    this.#tried.set(hint.id, clock.now());
    const peer = table.get(hint.id);
    const ourView = peer && updateOf(peer);
    // Send a dead member the report of its death, so that it refutes. Its answer in turn lets us refute what it
    // believes about us.
    if (ourView !== undefined) send(hint.overlay, { kind: 'ping', seq: 0 }, [own.update(), ourView]);
    else this.#introduce(hint);
  }

  /** When a room is switched on, every member is new. A sync with each of them would send all entries many times. */
  #introduce({ id, overlay }: Hint): void {
    const { own, send } = this.#deps;
    if (this.#hasSyncedWithNew) send(overlay, { kind: 'want', ids: [id] }, [own.update()]);
    else this.#syncWith(overlay);
    this.#hasSyncedWithNew = true;
  }

  #syncWith(to: string): void {
    const { own, send } = this.#deps;
    for (const range of toRanges(this.#digests(), IDS_PER_MESSAGE)) {
      send(to, { kind: 'sync', ...range }, [own.update()]);
    }
  }

  #digests(): Digest[] {
    const { own, table } = this.#deps;
    const self = own.update();
    const others = [...table.all()].flatMap((peer) =>
      peer.state === 'incompatible' ? [] : [digestOf(peer.entry, peer.state, peer.incarnation)],
    );
    return [digestOf(own.entry, self.state, self.incarnation), ...others];
  }
}

function hintOf(peer: Peer): Hint {
  return { id: peer.entry.id, overlay: peer.entry.overlay };
}
