// The discovery service: announces this member by signed SSDP on every NIC that has an address, and reports the peers
// that it hears.
import { randomBytes } from 'node:crypto';
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import { answerDelayMs } from './core/announce-schedule.ts';
import { soughtThrough } from './core/sought-peers.ts';
import { deriveKey } from '../../common/model/derive-key.ts';
import type { Endpoint } from '../../common/model/member/member.ts';
import { overlayAddress, overlayPrefix } from '../../common/model/net/overlay-address.ts';
import type { Check, NicStatus } from '../../common/model/member/status.ts';
import type { AnnouncedSelf, Announcement } from './wire/announcement.ts';
import { ReplayTable } from './wire/replay-table.ts';
import type { Verifier } from './wire/verifier.ts';
import { muteSocket } from '../../system/linux/net/socket-filter.ts';
import { discoveryChecks, type DiscoveryNicStats } from './discovery-checks.ts';
import { DiscoveryNic } from './discovery-nic.ts';

/** A peer heard on a LAN. This is only a hint; trust begins with the WireGuard handshake. */
export interface SeenPeer {
  readonly id: string;
  /** Its address in the overlay, derived from `id`. */
  readonly overlay: string;
  readonly name: string;
  readonly image: string;
  readonly protocol: number;
  /** The address that the message came from, followed by the other addresses that the peer announced. */
  readonly endpoints: readonly Endpoint[];
  /** The local NIC that received the message, if it came by SSDP. */
  readonly nic?: string;
}

export interface DiscoveryDeps {
  /** The local NICs. Those with an address are used. */
  readonly nics: { list(): readonly NicStatus[]; onChange(changed: () => void): Disposable };
  /** The cluster secret. Without it, discovery neither sends nor receives. */
  readonly secret: Uint8Array | undefined;
  /** Returns the data to announce, or undefined while there is no overlay. */
  self(): AnnouncedSelf | undefined;
  /** Returns the current size of the cluster, including this member. Larger clusters announce less often. */
  members(): number;
  /** Returns the map's addresses that belong to no known member. They get unicasts, as multicast may not reach them. */
  sought(): readonly string[];
  onSeen(peer: SeenPeer): void;
  /** Called when a peer announces that it is leaving. */
  onBye(id: string): void;
  readonly clock: Clock;
  readonly log: Log;
  /** See `NicSsdpOptions`. */
  openDeviceSocket(nic: string, port: number): number;
  /** Returns a uniform random number in [0, 1). */
  readonly random?: () => number;
}

/** The running service. Disposing of it sends an SSDP byebye. */
export interface Discovery extends AsyncDisposable {
  /** Announces immediately, for example because the name changed or the overlay came up. */
  announce(): void;
  stats(): DiscoveryNicStats[];
  /** Returns the `key` and `multicast` checks for `plumpos status`. */
  checks(): Check[];
}

/** Starts discovery. Without a cluster secret, the returned service does nothing. */
export async function startDiscovery(deps: DiscoveryDeps): Promise<Discovery> {
  return deps.secret === undefined ? silent() : new RunningDiscovery(deps, deps.secret);
}

function silent(): Discovery {
  return {
    announce() {},
    stats: () => [],
    checks: () => discoveryChecks(false, [], 1),
    async [Symbol.asyncDispose]() {},
  };
}

class RunningDiscovery implements Discovery {
  readonly #deps: DiscoveryDeps;
  readonly #prefix: string;
  readonly #verifier: Verifier;
  readonly #nics = new Map<string, DiscoveryNic>();
  readonly #random: () => number;
  readonly #listening: Disposable;
  /** The last known value, which the byebye still needs after the overlay is gone. */
  #self: AnnouncedSelf | undefined;
  #seq = 0;
  #closed = false;

  constructor(deps: DiscoveryDeps, secret: Uint8Array) {
    this.#deps = deps;
    this.#prefix = overlayPrefix(secret);
    this.#random = deps.random ?? (() => Math.random());
    this.#self = deps.self();
    this.#verifier = {
      key: deriveKey(secret, 'plumpos ssdp v1'),
      ownBootId: randomBytes(8).toString('base64url'),
      replays: new ReplayTable(),
      now: () => deps.clock.now(),
    };
    this.#listening = deps.nics.onChange(() => this.#syncNics());
    this.#syncNics();
  }

  announce(): void {
    this.#syncNics();
    for (const nic of this.#nics.values()) nic.announce();
  }

  stats(): DiscoveryNicStats[] {
    const now = this.#deps.clock.now();
    const ago = (time: number | undefined) => (time === undefined ? undefined : Math.round(now - time));
    return [...this.#nics.values()].map((nic) => ({
      nic: nic.nic,
      address: nic.address,
      sent: nic.sent,
      counts: nic.counts,
      broadcasting: nic.broadcasting,
      multicastMs: ago(nic.hearing.multicast),
      broadcastMs: ago(nic.hearing.broadcast),
      otherKeyMs: ago(nic.otherKeyAt),
    }));
  }

  checks(): Check[] {
    return discoveryChecks(true, this.stats(), this.#deps.members());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#listening[Symbol.dispose]();
    const nics = [...this.#nics.values()];
    this.#nics.clear();
    for (const nic of nics) nic.leave();
    await Promise.all(nics.map((nic) => nic[Symbol.asyncDispose]()));
  }

  /**
   * Runs discovery on exactly the NICs that have an address. If that set changes, the remaining NICs announce the new
   * address list.
   */
  #syncNics(): void {
    if (this.#closed) return;
    const self = this.#deps.self();
    this.#self = self ?? this.#self;
    const wanted = new Map(self === undefined ? [] : this.#leased().map((nic) => [nicKey(nic), nic]));
    let changed = false;
    for (const [key, running] of this.#nics) {
      if (wanted.has(key)) continue;
      this.#nics.delete(key);
      changed = true;
      running[Symbol.asyncDispose]().catch((error: unknown) => {
        this.#deps.log.warn('cannot stop discovery on a NIC', { nic: running.nic, error: String(error) });
      });
    }
    const before = [...this.#nics.values()];
    for (const [key, nic] of wanted) {
      if (this.#nics.has(key)) continue;
      changed = true;
      this.#nics.set(key, this.#start(nic));
    }
    if (changed) for (const nic of before) nic.announce();
  }

  #start(nic: LeasedNic): DiscoveryNic {
    const { clock, log } = this.#deps;
    return new DiscoveryNic({
      clock,
      log,
      members: () => this.#deps.members(),
      random: this.#random,
      sought: () => soughtThrough(nic.name, this.#deps.sought(), this.#leased()),
      ssdp: {
        nic: nic.name,
        address: nic.address,
        prefix: nic.prefix,
        verifier: this.#verifier,
        clock,
        openDeviceSocket: (name, port) => this.#deps.openDeviceSocket(name, port),
        muteSocket,
        self: () => this.#announced(),
        nextSeq: () => ++this.#seq,
        answerDelayMs: () => answerDelayMs(this.#deps.members(), [this.#random(), this.#random()]),
        onAnnouncement: (announcement, from) => this.#onAnnouncement(announcement, from),
      },
    });
  }

  #announced(): AnnouncedSelf & { endpoints: Endpoint[] } {
    const self = this.#deps.self() ?? this.#self;
    if (!self) throw new Error('cannot announce this member: the overlay has never been up');
    const endpoints = this.#leased().map(({ address, prefix }) => ({ address, prefix, port: self.port }));
    return { ...self, name: announcedName(self.name), endpoints };
  }

  #onAnnouncement(announcement: Announcement, from: { readonly address: string; readonly nic: string }): void {
    const { publicKey: id, name, image, protocol } = announcement;
    if (id === this.#deps.self()?.publicKey) return;
    if (announcement.kind === 'bye') return this.#deps.onBye(id);
    const overlay = overlayAddress(this.#prefix, id);
    this.#deps.onSeen({
      id,
      overlay,
      name,
      image,
      protocol,
      endpoints: endpointsOf(announcement, from),
      nic: from.nic,
    });
  }

  #leased(): LeasedNic[] {
    return this.#deps.nics.list().flatMap((nic) => (isLeased(nic) ? [nic] : []));
  }
}

type LeasedNic = NicStatus & { readonly address: string; readonly prefix: number };

function isLeased(nic: NicStatus): nic is LeasedNic {
  return nic.carrier && nic.address !== undefined && nic.prefix !== undefined;
}

function nicKey({ name, mac, address, prefix }: LeasedNic): string {
  return `${name} ${mac} ${address}/${prefix}`;
}

function endpointsOf({ endpoints, port }: Announcement, from: { readonly address: string }): Endpoint[] {
  const seen = endpoints.find(({ address }) => address === from.address);
  const others = endpoints.filter((endpoint) => endpoint !== seen);
  // A source address that the peer does not list means that it is behind NAT and reachable only at that address.
  return [seen ?? { address: from.address, prefix: 32, port }, ...others];
}

/** Replaces the characters that a host name may contain but an announcement may not. */
export function announcedName(name: string): string {
  const plain = name.replace(/[^A-Za-z0-9.-]/g, '-').replace(/^[.-]+/, '');
  return plain.slice(0, 63) || 'member';
}
