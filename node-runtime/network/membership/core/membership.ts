// The membership protocol: SWIM with Lifeguard's extensions, push-pull sync, and recontact of dead members.
import type { Clock } from '../../../common/base/clock.ts';
import { pollAfter } from '../../../common/base/paced-polls.ts';
import type { Message, Update } from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry, NodeView } from '../../../common/model/member/member.ts';
import { GossipQueue, retransmitLimit } from './queue.ts';
import { overrides } from './update.ts';
import { PeerSync, type Hint } from './peer-sync.ts';
import { foreignEntry, isSameMachine } from './foreign-entry.ts';
import { LocalHealth } from './local-health.ts';
import { MemberViews } from './member-views.ts';
import type { MembershipEvent } from './membership-event.ts';
import { numberFor } from './numbers.ts';
import { OwnEntry, type SelfPatch } from './own-entry.ts';
import { isLiving, type Peer, PeerTable, type Random, updateOf } from './peer-table.ts';
import { Prober } from './prober.ts';
import { Roster } from './roster.ts';
import type { Settings } from './settings.ts';
import type { Transport } from './transport.ts';

/** Tests pass a virtual clock, seeded randomness and an in-memory network. */
export interface MembershipDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly settings: Settings;
  readonly self: MemberEntry;
  event(event: MembershipEvent): void;
  /** Reports whether a direct probe was answered, so that the overlay can try another endpoint. */
  reached(id: string, directly: boolean): void;
}

/** The maximum number of updates offered to one datagram. More would not fit. */
const MAX_OFFERED = 24;
const MAX_GOODBYES = 10;

/**
 * Tracks who is in the cluster. It does no I/O: the transport sends and the clock calls back. The overlay authenticates
 * only the sender of a datagram. What a sender reports about other members is trusted, as in SWIM.
 */
export class Membership implements Disposable {
  readonly #deps: MembershipDeps;
  readonly #own: OwnEntry;
  readonly #table: PeerTable;
  readonly #queue = new GossipQueue();
  readonly #health: LocalHealth;
  readonly #roster: Roster;
  readonly #sync: PeerSync;
  readonly #views: MemberViews;
  /** The members that have not yet acknowledged this one's departure. */
  #unaware = new Set<string>();
  #prober: Prober | undefined;
  #tick: Disposable | undefined;
  #gossip: Disposable | undefined;
  #ticks = 0;

  constructor(deps: MembershipDeps) {
    const { clock, random, settings } = deps;
    this.#deps = deps;
    this.#own = new OwnEntry(deps.self);
    this.#table = new PeerTable(random);
    this.#views = new MemberViews(clock);
    this.#health = new LocalHealth(settings.healthMax);
    const common = { clock, settings, table: this.#table };
    this.#roster = new Roster({
      ...common,
      health: this.#health,
      queue: this.#queue,
      self: () => this.#own.entry,
      news: () => this.#armGossip(),
      accuse: (peer) => this.#send(peer.entry.overlay, { kind: 'ping', seq: 0 }),
      doubted: (peer) => this.#verifySuspicion(peer),
      event: (event) => deps.event(event),
    });
    const send = (to: string, message: Message, updates: readonly Update[]) =>
      deps.transport.send(to, message, updates);
    this.#sync = new PeerSync({ ...common, random, own: this.#own, send });
  }

  get self(): MemberEntry {
    return this.#own.entry;
  }

  /** The local health score. 0 is healthy. */
  get health(): number {
    return this.#health.score;
  }

  start(): void {
    const { clock, random, settings } = this.#deps;
    this.#prober = new Prober(clock, settings, this.#health, this.#proberHost(), Math.floor(random() * 2 ** 32));
    this.#prober.start(random());
    this.#tick = clock.after(settings.periodMs, () => this.#period());
    this.#roster.resume();
    this.#announce();
  }

  /** Changes this member's entry. Returns true if anything changed. */
  change(patch: SelfPatch): boolean {
    const changed = this.#own.change(patch);
    if (changed) this.#announce();
    return changed;
  }

  /** Contacts a member that discovery has seen. */
  meet(hint: Hint): void {
    if (this.#running()) this.#sync.meet(hint);
  }

  /** Pings a member only to provoke a reply. The reply does not count as the result of a probe. */
  ping(id: string): void {
    const peer = this.#table.get(id);
    if (this.#running() && peer !== undefined) this.#send(peer.entry.overlay, { kind: 'ping', seq: 0 });
  }

  /**
   * Stops, and announces the departure until each member has acknowledged it or the tries are used up. The list is kept
   * for {@link rejoin}.
   */
  leave(onDone?: () => void): void {
    if (this.#own.left) return onDone?.();
    const { clock, settings, transport } = this.#deps;
    this.#own.leave();
    this[Symbol.dispose]();
    this.#unaware = new Set(this.#table.living().map(({ entry }) => entry.overlay));
    const goodbye = (tries: number) => {
      if (tries === MAX_GOODBYES || !this.#own.left || this.#unaware.size === 0) return onDone?.();
      for (const member of this.#unaware) transport.send(member, { kind: 'ping', seq: 0 }, [this.#own.update()]);
      clock.after(settings.gossipMs, () => goodbye(tries + 1));
    };
    goodbye(0);
  }

  /** Resumes after {@link leave}. */
  rejoin(): void {
    if (!this.#own.left) return;
    this.#own.rejoin();
    const known = this.#table.living();
    this.start();
    for (const peer of known) this.#send(peer.entry.overlay, { kind: 'gossip' });
  }

  /** Handles a message. The overlay has authenticated `from`. */
  receive(from: string, message: Message, updates: readonly Update[]): void {
    if (message.kind === 'ack' && message.seq === 0) this.#unaware.delete(from);
    if (!this.#running()) return;
    for (const update of updates) {
      if (update.id === this.#own.entry.id) this.#aboutSelf(from, update);
      else {
        this.#correct(from, update);
        this.#roster.merge(update);
      }
    }
    const sender = this.#table.at(from);
    if (sender !== undefined) this.#heard(sender);
    this.#answer(from, message);
  }

  /** Handles a message of another protocol version. Its sender is listed as incompatible and is never used. */
  foreign(from: string, protocol: number, image: string): void {
    const entry = foreignEntry(this.#table.at(from)?.entry, this.#sync.hintAt(from), protocol, image);
    if (!this.#running() || entry === undefined) return;
    // Beyond a router no byebye tells that the previous boot of this machine has ended.
    if (this.#table.get(entry.id) === undefined)
      for (const { entry: other } of this.#table.all()) if (isSameMachine(other, entry)) this.foreignLeft(other.id);
    this.#roster.incompatible(entry);
  }

  /** Removes an incompatible member that has announced its departure. Its gossip cannot tell that. */
  foreignLeft(id: string): void {
    if (this.#table.get(id)?.state !== 'incompatible') return;
    this.#sync.forget(id);
    this.#table.remove(id);
  }

  entryOf(id: string): MemberEntry | undefined {
    return this.#table.get(id)?.entry;
  }

  /** Lists all members for `plumpos nodes`, this one first. It returns the same array until a member changes. */
  views(): readonly NodeView[] {
    return this.#views.of(this.#own, this.#table);
  }

  /** Stops all timers. */
  [Symbol.dispose](): void {
    this.#prober?.[Symbol.dispose]();
    this.#tick?.[Symbol.dispose]();
    this.#gossip?.[Symbol.dispose]();
    this.#roster[Symbol.dispose]();
    this.#prober = undefined;
    this.#gossip = undefined;
  }

  #running(): boolean {
    return this.#prober !== undefined;
  }

  #proberHost() {
    return {
      send: (to: string, message: Message) => this.#send(to, message),
      nextTarget: () => this.#table.nextTarget(),
      known: (id: string) => this.#table.get(id),
      helpers: (id: string, count: number) =>
        this.#table.sample(count, (peer) => peer.state === 'alive' && peer.entry.id !== id),
      unanswered: (peer: Peer) => this.#roster.suspect(peer),
      reached: (peer: Peer, directly: boolean) => this.#deps.reached(peer.entry.id, directly),
    };
  }

  #period(): void {
    const { clock, settings } = this.#deps;
    this.#tick = pollAfter(clock, settings.periodMs * this.#health.pace.factor, () => this.#period(), {
      evenAtRest: true,
    });
    this.#sync.tick(this.#roster.takeMet());
    if (this.#ticks++ % 60 === 0) this.#roster.reap();
    const before = this.#own.entry.number;
    const number = numberFor(this.#own.entry, this.#claims());
    if (number === before) return;
    this.change({ number });
    this.#deps.event({ type: 'number', entry: this.#own.entry, before });
  }

  /**
   * Probes a member that another one suspects, so that the suspicion is confirmed or refuted quickly. In a large
   * cluster only a random few do so.
   */
  #verifySuspicion(peer: Peer): void {
    const { random, settings } = this.#deps;
    if (random() * this.#table.livingCount < 2 * (settings.confirmations + 1)) this.#prober?.probeSoon(peer);
  }

  /** A suspect with this member's number is usually its previous boot. It gets the number only if it refutes. */
  *#claims(): Generator<MemberEntry> {
    const { number } = this.#own.entry;
    for (const peer of this.#table.all())
      if (peer.entry.number === number ? peer.state === 'alive' : isLiving(peer)) yield peer.entry;
  }

  #answer(from: string, message: Message): void {
    if (message.kind === 'ping') this.#send(from, { kind: 'ack', seq: message.seq });
    else if (message.kind === 'ack' || message.kind === 'nack') this.#prober?.answered(message.kind, message.seq, from);
    else if (message.kind === 'ping-req') this.#probeFor(from, message.seq, message.target);
    else if (message.kind === 'sync') this.#sync.answerSync(from, message);
    else if (message.kind === 'want') this.#sync.tell(from, message.ids);
  }

  #probeFor(asker: string, seq: number, target: string): void {
    const peer = this.#table.get(target);
    if (peer !== undefined) this.#prober?.probeFor(asker, seq, peer.entry.overlay);
  }

  /** Records a sign of life. A sender that we do not consider alive is told so, and refutes at once. */
  #heard(peer: Peer): void {
    peer.heard = this.#deps.clock.now();
    if (peer.state !== 'alive' && peer.state !== 'incompatible') this.#sendCorrection(peer.entry.overlay, peer);
  }

  /** Sends our view of `peer`, at most once per gossip interval. */
  #sendCorrection(to: string, peer: Peer): void {
    const now = this.#deps.clock.now();
    const ourView = updateOf(peer);
    if (ourView === undefined || now - peer.correctedAt < this.#deps.settings.gossipMs) return;
    peer.correctedAt = now;
    this.#deps.transport.send(to, { kind: 'gossip' }, [this.#own.update(), ourView]);
  }

  /** Corrects a sender that has missed a death or departure. Gossip reaches all members only with high probability. */
  #correct(from: string, update: Update): void {
    const known = this.#table.get(update.id);
    if (known === undefined || (known.state !== 'dead' && known.state !== 'left')) return;
    const stale = overrides({ state: known.state, incarnation: known.incarnation }, update);
    if (stale && from !== known.entry.overlay) this.#sendCorrection(from, known);
  }

  #aboutSelf(from: string, update: Update): void {
    const outcome = this.#own.refute(update);
    if (outcome === undefined) return;
    if (outcome === 'raised') {
      if (update.state === 'suspect' || update.state === 'dead') {
        this.#health.change(1);
        this.#deps.event({ type: 'refuted', entry: this.#own.entry });
      }
      this.#announce();
    }
    this.#deps.transport.send(from, { kind: 'gossip' }, [this.#own.update()]);
  }

  #announce(): void {
    this.#queue.add(this.#own.update());
    if (this.#running()) this.#armGossip();
  }

  #send(to: string, message: Message): void {
    const peer = this.#table.at(to);
    const ourView = peer?.state === 'suspect' ? updateOf(peer) : undefined;
    const news = this.#queue.pick(MAX_OFFERED);
    const offered = ourView === undefined ? news : [ourView, ...news.filter((update) => update.id !== ourView.id)];
    const sent = this.#deps.transport.send(to, message, offered);
    // A message to a member that is probably dead may reach no one, so it does not count as a retransmission.
    if (peer === undefined || peer.state === 'alive') this.#queue.sent(offered.slice(0, sent), this.#retransmits());
  }

  #armGossip(): void {
    const { clock, settings } = this.#deps;
    if (this.#gossip !== undefined || !this.#running()) return;
    this.#gossip = clock.after(settings.gossipMs * this.#health.pace.factor, () => {
      this.#gossip = undefined;
      if (this.#queue.size === 0) return;
      const partners = this.#table.sample(settings.gossipFanout, isLiving);
      for (const peer of partners) if (this.#queue.size > 0) this.#send(peer.entry.overlay, { kind: 'gossip' });
      if (partners.length > 0) this.#armGossip();
    });
  }

  #retransmits(): number {
    return retransmitLimit(this.#deps.settings.retransmitMult, this.#table.livingCount + 1);
  }
}
