// Signed SSDP on one NIC, built on the `node-ssdp` package.
import { createHash } from 'node:crypto';
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import ssdp from 'node-ssdp';
import type { Clock } from '../../../common/base/clock.ts';
import { isOnSubnet } from '../../../common/model/net/ipv4.ts';
import { PORTS } from '../../../common/model/net/ports.ts';
import type { Endpoint } from '../../../common/model/member/member.ts';
import { type AnnouncedSelf, type Announcement, MAX_ENDPOINTS, SERVICE, type Via } from './announcement.ts';
import { FloodGuard } from './flood-guard.ts';
import { RateLimiter } from './rate-limiter.ts';
import { sign } from './signature.ts';
import { noCounts, type SsdpCounts, type Verifier, verify } from './verifier.ts';

export interface NicSsdpOptions {
  readonly nic: string;
  /** The NIC's IPv4 address, on which the multicast group is joined. */
  readonly address: string;
  readonly prefix: number;
  readonly verifier: Verifier;
  readonly clock: Clock;
  /** Returns the descriptor of a UDP socket that is bound to this NIC, may broadcast, and shares its port. */
  openDeviceSocket(nic: string, port: number): number;
  /** Makes the kernel drop all packets for this descriptor, or deliver them again. */
  muteSocket(fd: number, muted: boolean): void;
  /** Returns the data to announce. */
  self(): AnnouncedSelf & { readonly endpoints: readonly Endpoint[] };
  /** Returns the next sequence number. All NICs share one sequence. */
  nextSeq(): number;
  /** How long to wait before answering a search, or undefined to leave the answer to others. */
  answerDelayMs(): number | undefined;
  onAnnouncement(announcement: Announcement, from: { readonly address: string; readonly nic: string }): void;
  /** Called when the socket or the group membership fails. */
  onFault(error: Error): void;
}

/** A message as `node-ssdp` builds it. */
interface Header {
  setHeaders(headers: Record<string, string>): void;
  toBuffer(): Buffer;
}
type Sent = (error?: Error | null) => void;

/** The internals of `node-ssdp` 4.0.1 that we call or override. Its type declarations omit them. */
interface Package {
  sockets: Record<string, Socket> | null;
  start(): Promise<void>;
  advertise(alive: boolean): void;
  addUSN(service: string): void;
  _createSockets(): void;
  _initAdLoop(): void;
  _send(message: Header | Buffer, host: string, port: number, sent: Sent): void;
  _parseMessage(message: Buffer, from: RemoteInfo): void;
  _respondToSearch(service: string, from: RemoteInfo): void;
  _stop(): void;
}
const Server = ssdp.Server as unknown as new (options: ssdp.ServerOptions & { customLogger(): void }) => Package;
/**
 * The client's search method is called on the server, so that each NIC needs only one socket and responses arrive on an
 * open port.
 */
const client = ssdp.Client.prototype as unknown as { search(this: Package, service: string): void };

const MAX_ANSWERS_WAITING = 256;
const BROADCAST = '255.255.255.255';
const GROUP = '239.255.255.250';

/**
 * Overrides the parts of `node-ssdp` that do not suit several NICs or a hostile LAN. It uses one device-bound socket
 * instead of N wildcard sockets, which would answer N × N times. The caller schedules announcements by cluster size.
 * Outgoing messages are signed, and incoming ones are verified before they are parsed.
 */
export class NicSsdp extends Server implements AsyncDisposable {
  readonly counts: SsdpCounts = noCounts();
  sent = 0;
  /** When a message signed with another key was last heard. */
  otherKeyAt: number | undefined;
  readonly #options: NicSsdpOptions;
  readonly #limiter = new RateLimiter();
  readonly #timers = new Set<Disposable>();
  readonly #sending = new Set<Promise<void>>();
  #via: Via = 'multicast';
  #to: string | undefined;
  #isPortTaken = false;
  #fd = -1;
  readonly #floods: FloodGuard;

  constructor(options: NicSsdpOptions) {
    super({
      udn: udnOf(options.self().publicKey),
      location: `plumpos://${options.address}/`,
      ssdpSig: 'Linux UPnP/1.1 PlumpOS/7',
      ssdpTtl: 1,
      suppressRootDeviceAdvertisements: true,
      customLogger: () => {},
    });
    this.#options = options;
    this.#floods = new FloodGuard(options.clock, (isMuted) => options.muteSocket(this.#fd, isMuted));
    this.addUSN(SERVICE);
  }

  /** True if another program holds the SSDP port exclusively. Then only responses to our searches arrive. */
  get isPortTaken(): boolean {
    return this.#isPortTaken;
  }

  /** Sends an announcement or a search to the whole segment. */
  sendToSegment(what: 'alive' | 'bye' | 'search', via: 'multicast' | 'broadcast'): void {
    if (!this.sockets) return;
    this.#via = via;
    if (what === 'search') client.search.call(this, SERVICE);
    else this.advertise(what === 'alive');
    this.#via = 'multicast';
  }

  /** Sends an announcement to one address that multicast may not reach. */
  sendUnicast(address: string): void {
    if (!this.sockets) return;
    this.#to = address;
    this.advertise(true);
    this.#to = undefined;
  }

  /** Leaves and rejoins the group, because IGMP-snooping switches without a querier forget their listeners. */
  rejoin(): void {
    for (const socket of Object.values(this.sockets ?? {})) {
      try {
        socket.dropMembership(GROUP, this.#options.address);
      } catch {
        // The membership is already gone, and the next line restores it.
      }
      socket.addMembership(GROUP, this.#options.address);
    }
  }

  /** Closes after the last message has been sent. The package's own stop() would lose a pending byebye. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const timer of this.#timers) timer[Symbol.dispose]();
    await Promise.all(this.#sending);
    this.#floods[Symbol.dispose]();
    this._stop();
  }

  override _createSockets(): void {
    const { nic, address } = this.#options;
    const socket = createSocket('udp4');
    const bind = socket.bind.bind(socket);
    const join = socket.addMembership.bind(socket);
    const bound = (_port: number, done: () => void): Socket => {
      this.#fd = this.#openSocket(nic);
      return bind({ fd: this.#fd, exclusive: true }, done);
    };
    // If the address has just disappeared, the package retries in an unhandled promise, which would end the process.
    const joined = (group: string): void => {
      try {
        socket.setMulticastLoopback(false);
        join(group, address);
      } catch (error) {
        this.#options.onFault(error as Error);
      }
    };
    Object.assign(socket, { bind: bound, addMembership: joined });
    socket.on('error', (error) => this.#options.onFault(error));
    this.sockets = { [address]: socket };
  }

  /**
   * Falls back to an ephemeral port if another program, such as a media server in a container, holds the SSDP port.
   * Responses to our searches go to the port that the search came from.
   */
  #openSocket(nic: string): number {
    try {
      return this.#options.openDeviceSocket(nic, PORTS.ssdp);
    } catch {
      const fd = this.#options.openDeviceSocket(nic, 0);
      this.#isPortTaken = true;
      return fd;
    }
  }

  override _initAdLoop(): void {}

  override _parseMessage(message: Buffer, from: RemoteInfo): void {
    if (this.#floods.count()) this.counts.muted++;
    const otherKeyBefore = this.counts.otherKey;
    const announcement = verify(message, from, this.#options.verifier, this.#limiter, this.counts);
    if (this.counts.otherKey > otherKeyBefore) this.otherKeyAt = this.#options.clock.now();
    if (!announcement) return;
    this.#options.onAnnouncement(announcement, { address: from.address, nic: this.#options.nic });
    // A search may be a replay from before this boot. Other subnets must use a direct call, which proves that it is fresh.
    if (announcement.kind === 'search' && isOnSubnet(from.address, this.#options)) super._parseMessage(message, from);
  }

  override _respondToSearch(service: string, from: RemoteInfo): void {
    const delay = this.#options.answerDelayMs();
    if (delay === undefined) return;
    if (this.#timers.size >= MAX_ANSWERS_WAITING) return;
    const timer = this.#options.clock.after(delay, () => {
      this.#timers.delete(timer);
      if (this.sockets) super._respondToSearch(service, from);
    });
    this.#timers.add(timer);
  }

  /** The package calls this as (message, host, port, sent) for a response and as (message, sent) for a multicast. */
  override _send(message: Header, ...to: [host: string, port: number, sent: Sent] | [sent: Sent]): void;
  override _send(message: Header | Buffer, ...to: unknown[]): void {
    const requester = typeof to[0] === 'string' ? { host: to[0], port: Number(to[1]) } : undefined;
    const unicast = this.#to === undefined ? requester : { host: this.#to, port: PORTS.ssdp };
    const via = unicast ? 'unicast' : this.#via;
    const { host, port } = unicast ?? { host: via === 'broadcast' ? BROADCAST : GROUP, port: PORTS.ssdp };
    const signed = this.#sign(message as Header, via);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#sending.add(promise);
    super._send(signed, host, port, (error) => {
      this.#sending.delete(promise);
      resolve();
      if (!error) this.sent++;
      // A single unreachable address does not mean that the NIC has failed.
      else if (via !== 'unicast') this.#options.onFault(error);
    });
  }

  #sign(message: Header, via: Via): Buffer {
    const self = this.#options.self();
    const lan = self.endpoints.slice(0, MAX_ENDPOINTS).map(({ address, prefix }) => `${address}/${prefix}`);
    message.setHeaders({
      'X-PLUMP-PROTOCOL': String(self.protocol),
      'X-PLUMP-KEY': self.publicKey,
      'X-PLUMP-PORT': String(self.port),
      'X-PLUMP-LAN': lan.join(' '),
      'X-PLUMP-NAME': self.name,
      'X-PLUMP-IMAGE': self.image,
      'X-PLUMP-VIA': via,
      'X-PLUMP-SEQ': `${this.#options.verifier.ownBootId}.${this.#options.nextSeq()}`,
    });
    return sign(message.toBuffer(), this.#options.verifier.key);
  }
}

/** SSDP requires a UUID. Ours is the first half of the SHA-256 hash of the public key. */
function udnOf(publicKey: string): string {
  const hex = createHash('sha256').update(publicKey).digest('hex');
  return `uuid:${hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*$/, '$1-$2-$3-$4-$5')}`;
}
