// The services that run while this member is in a cluster: the overlay, membership, discovery and jobs.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { type MemberEntry, type NodeView, isLiving } from '../../common/model/member/member.ts';
import { PROTOCOL } from '../../common/model/member/member.ts';
import { overlayAddress, overlayPrefix } from '../../common/model/net/overlay-address.ts';
import type { Check, NicStatus } from '../../common/model/member/status.ts';
import { openDeviceSocket } from '../../system/linux/net/device-socket.ts';
import { type Discovery, type SeenPeer, startDiscovery } from '../../network/discovery/discovery.ts';
import type { DirectPort } from '../../network/discovery/direct-port.ts';
import type { PeerList } from '../../network/discovery/peer-list.ts';
import { type DirectServices, startDirectServices } from './direct-services.ts';
import type { EventRing } from '../../common/events/events.ts';
import type { Jobs } from '../jobs/jobs.ts';
import { KnownPeers } from './known-peers.ts';
import { membersCheck } from '../../network/membership/members-check.ts';
import { type MembershipService, startMembership } from '../../network/membership/membership.ts';
import { type Overlay, startOverlay } from '../../network/overlay/overlay.ts';
import { type AgentIdentity, changingFacts, firstEntry } from '../../network/membership/own-facts.ts';
import type { OwnNumber } from '../../network/membership/own-number.ts';
import { Condition } from '../../common/base/listeners.ts';

/** The NICs as the other services see them. */
export interface NicSource {
  list(): readonly NicStatus[];
  onChange(changed: () => void): Disposable;
}

/** What a session needs. */
export interface SessionDeps {
  readonly identity: AgentIdentity;
  readonly nics: NicSource;
  readonly clock: Clock;
  readonly log: Log;
  readonly events: EventRing;
  /** This member's number, and the peer addresses from the map file. */
  readonly number: OwnNumber;
  readonly peerList: PeerList;
  /** Called when members, addresses or checks have changed. */
  onChange(): void;
  /** Starts the job services. If it is absent or fails, the member takes part in the cluster without running jobs. */
  startJobs?(overlay: Overlay, members: () => readonly NodeView[]): Promise<Jobs>;
}

/** WireGuard's peers are updated once per burst of changes, after this delay. */
const PEER_UPDATE_DELAY_MS = 50;
/** Some of a restarted agent's peers may be gone. */
const RELEARN_TIMEOUT_MS = 3000;

/** Runs from joining a cluster until leaving it. */
export class ClusterSession implements AsyncDisposable {
  readonly #deps: SessionDeps;
  readonly #peers: KnownPeers;
  readonly #overlay: Overlay;
  readonly #memberChanges = new Condition();
  #membership: MembershipService | undefined;
  #discovery: Discovery | undefined;
  #direct: DirectServices | undefined;
  #jobs: Jobs | undefined;
  #peerUpdate: Disposable | undefined;
  #nicSubscription: Disposable | undefined;
  #closed = false;

  private constructor(deps: SessionDeps, overlay: Overlay) {
    this.#deps = deps;
    this.#overlay = overlay;
    this.#peers = new KnownPeers(deps.clock);
  }

  /** Starts the session. If the overlay cannot start, this does not throw: the session has a `problem` instead. */
  static async start(deps: SessionDeps, secret: Uint8Array, signal: AbortSignal) {
    const { clock, log, nics } = deps;
    const overlay = await startOverlay({ secret, nics, clock, log: log.child({ service: 'overlay' }) }, signal);
    const session = new ClusterSession(deps, overlay);
    if (overlay.problem === undefined) {
      await session.#startMembership(secret, signal);
      // Nobody learns of a new member before it can answer. A restarted one first learns of the others again.
      const isRestart = overlay.inheritedPeers.length > 0;
      if (!isRestart) await session.#startJobs();
      await session.#startDiscovery(secret);
      if (isRestart) await session.#untilPeersKnown().then(() => session.#startJobs());
    }
    session.#nicSubscription = nics.onChange(() => session.factsChanged());
    // A NIC may have changed during the start.
    session.factsChanged();
    return session;
  }

  /** The reason why this member cannot join although it has a secret. */
  get problem(): string | undefined {
    return this.#overlay.problem;
  }

  get id(): string {
    return this.#overlay.self.id;
  }

  get overlayAddress(): string {
    return this.#overlay.self.overlay;
  }

  /** True once this member has sent an announcement on any LAN. */
  get announced(): boolean {
    return this.#discovery?.stats().some((nic) => nic.sent > 0) === true;
  }

  get membership(): MembershipService | undefined {
    return this.#membership;
  }

  get discovery(): Discovery | undefined {
    return this.#discovery;
  }

  get jobs(): Jobs | undefined {
    return this.#jobs;
  }

  get overlay(): Overlay {
    return this.#overlay;
  }

  views(): readonly NodeView[] {
    return this.#membership?.core.views() ?? [];
  }

  checks(): Check[] {
    const members = this.#membership === undefined ? [] : [membersCheck(this.views())];
    const ofDiscovery = [this.#discovery, this.#direct?.search].flatMap((service) => service?.checks() ?? []);
    return [...members, ...this.#overlay.checks(), ...ofDiscovery];
  }

  /** Makes a direct call to another member. */
  readonly call: DirectPort['call'] = async (...args) => {
    if (this.#direct === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member has no overlay');
    return await this.#direct.port.call(...args);
  };

  /** Searches for members on other networks now, because an address has changed. */
  searchPeers(): void {
    if (!this.#closed) this.#direct?.search.start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#nicSubscription?.[Symbol.dispose]();
    this.#peerUpdate?.[Symbol.dispose]();
    await this.#jobs?.[Symbol.asyncDispose]();
    // The overlay stops last, so that the other members hear that this one leaves, both on the LAN and in the overlay.
    this.#direct?.[Symbol.dispose]();
    await this.#discovery?.[Symbol.asyncDispose]();
    await this.#membership?.[Symbol.asyncDispose]();
    await this.#overlay[Symbol.asyncDispose]();
  }

  async #startMembership(secret: Uint8Array, signal: AbortSignal): Promise<void> {
    const { identity, nics, clock, log, events, number } = this.#deps;
    const { id, overlay, port } = this.#overlay.self;
    const prefix = overlayPrefix(secret);
    const facts = changingFacts(identity, nics.list(), port, number.claim());
    const self = firstEntry(identity, { id, overlay }, facts, clock.wall());
    this.#membership = await startMembership(
      {
        clock,
        events,
        log: log.child({ service: 'membership' }),
        overlay: this.#overlay,
        self,
        overlayOf: (key) => overlayAddress(prefix, key),
        onChange: () => this.#changed(),
      },
      signal,
    );
  }

  async #startDiscovery(secret: Uint8Array): Promise<void> {
    const { nics, clock, log, number } = this.#deps;
    const prefix = overlayPrefix(secret);
    this.#discovery = await startDiscovery({
      clock,
      log: log.child({ service: 'discovery' }),
      nics,
      secret,
      openDeviceSocket,
      self: () => this.#announcedSelf(),
      members: () => this.#liveMemberCount(),
      sought: () => this.#missingMapAddresses(),
      onSeen: (peer) => this.#onAnnouncement(peer),
      onBye: (key) => this.#onByebye(key),
    });
    this.#direct = startDirectServices({
      secret,
      clock,
      log: log.child({ service: 'direct' }),
      peers: this.#deps.peerList,
      mapped: () => number.listed,
      members: () => this.views(),
      powerFor: (by) => this.#jobs?.powerFor(by),
      onSeen: (peer) =>
        peer.id !== this.id && this.#onAnnouncement({ ...peer, overlay: overlayAddress(prefix, peer.id) }),
    });
  }

  #untilPeersKnown(): Promise<void> {
    const areKnown = () => this.#overlay.inheritedPeers.every((id) => this.#membership?.core.entryOf(id) !== undefined);
    return this.#memberChanges.until(areKnown, { clock: this.#deps.clock, timeoutMs: RELEARN_TIMEOUT_MS });
  }

  async #startJobs(): Promise<void> {
    const { startJobs, events } = this.#deps;
    try {
      this.#jobs = await startJobs?.(this.#overlay, () => this.views());
    } catch (error) {
      events.publish('job.none', `this member cannot run jobs: ${messageOf(error)}`);
    }
  }

  #announcedSelf() {
    const self: MemberEntry | undefined = this.#membership?.core.self;
    if (self === undefined) return undefined;
    const { id, name, image } = self;
    return { protocol: PROTOCOL, publicKey: id, port: this.#overlay.self.port, name, image };
  }

  #liveMemberCount(): number {
    return this.views().filter(isLiving).length;
  }

  /** Returns the addresses from the map file at which no live member is known. */
  #missingMapAddresses(): string[] {
    const live = this.views().filter(isLiving);
    const known = new Set(live.flatMap(({ addresses }) => addresses));
    return this.#deps.number.listed.filter((address) => !known.has(address));
  }

  #onAnnouncement(peer: SeenPeer): void {
    const [from] = peer.endpoints;
    if (this.#peers.seen(peer)) this.#setPeersSoon();
    if (from !== undefined) this.#overlay.peerHeard(peer.id, from);
    const core = this.#membership?.core;
    const meet = () => core?.meet({ id: peer.id, overlay: peer.overlay, name: peer.name, endpoints: peer.endpoints });
    // WireGuard must know the peer before the first message is sent to it.
    if (peer.protocol === PROTOCOL) return void this.#deps.clock.after(2 * PEER_UPDATE_DELAY_MS, meet);
    meet();
    core?.foreign(peer.overlay, peer.protocol, peer.image);
  }

  #onByebye(id: string): void {
    this.#peers.gone(id);
    this.#membership?.core.foreignLeft(id);
    this.#setPeersSoon();
  }

  #changed(): void {
    this.#memberChanges.notify();
    this.#setPeersSoon();
    this.#deps.onChange();
  }

  #setPeersSoon(): void {
    if (this.#peerUpdate !== undefined || this.#closed) return;
    this.#peerUpdate = this.#deps.clock.after(PEER_UPDATE_DELAY_MS, () => {
      this.#peerUpdate = undefined;
      this.#overlay.setPeers(this.#peers.peers(this.views()));
    });
  }

  /**
   * Advertises this member's current NICs, number, role and migration support.
   * @param keepNumber false if the map has changed, so that the number must be derived again
   */
  factsChanged(keepNumber = true): void {
    if (this.#closed) return;
    const { identity, nics, number } = this.#deps;
    const core = this.#membership?.core;
    const claim = number.claim(keepNumber ? core?.self.number : undefined);
    const addresses = () => this.views()[0]?.addresses.join();
    const before = addresses();
    if (core?.change(changingFacts(identity, nics.list(), this.#overlay.self.port, claim)) === true)
      this.#discovery?.announce();
    if (!keepNumber || addresses() !== before) this.searchPeers();
    this.#deps.onChange();
  }
}
