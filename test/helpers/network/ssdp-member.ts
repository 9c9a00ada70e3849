// Runs the real discovery service on a host of a test LAN.
import type { Clock } from '#runtime/common/base/clock.ts';
import { Listeners } from '#runtime/common/base/listeners.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { PROTOCOL } from '#runtime/common/model/member/member.ts';
import type { NicStatus } from '#runtime/common/model/member/status.ts';
import type { DiscoveryNicStats } from '#runtime/network/discovery/discovery-checks.ts';
import { type Discovery, type SeenPeer, startDiscovery } from '#runtime/network/discovery/discovery.ts';
import { openDeviceSocket } from '#runtime/system/linux/net/device-socket.ts';
import { newKeys } from '#runtime/network/overlay/linux/wireguard-keys.ts';
import type { Lan, LanHost } from './lan.ts';

/** The protocol's clock runs this many times faster, because the tests would otherwise mostly wait. */
export const SPEED = 10;
const clock: Clock = {
  now: () => performance.now() * SPEED,
  wall: () => Date.now(),
  after(ms, action) {
    const timer = setTimeout(action, ms / SPEED);
    return { [Symbol.dispose]: () => clearTimeout(timer) };
  },
};
const log = makeLog({ write: () => {}, wall: () => 0 });
/** The secrets of two different clusters. */
export const OURS = Buffer.alloc(32, 1);
export const THEIRS = Buffer.alloc(32, 2);

/** A host with its NICs and key, and the peers that its discovery has seen. */
export class SsdpMember implements AsyncDisposable {
  readonly id = newKeys().publicKey;
  readonly seen = new Map<string, SeenPeer>();
  readonly byes: string[] = [];
  /** The addresses of other members, as a map would list them. */
  sought: string[] = [];
  readonly host: LanHost;
  readonly #nics = new Map<string, NicStatus>();
  readonly #name: string;
  readonly #changed = new Listeners();
  #discovery: Discovery | undefined;

  constructor(lan: Lan, name: string) {
    this.#name = name;
    this.host = lan.host(name);
  }

  async plug(nic: string, segment: number, cidr: string): Promise<void> {
    await this.host.plug(nic, segment, cidr);
    const [address = '', prefix] = cidr.split('/');
    const mac = `02:00:00:00:00:${this.#nics.size}`;
    const facts = { name: nic, mac, driver: 'veth', carrier: true, state: 'BOUND', address, prefix: Number(prefix) };
    this.#nics.set(nic, facts);
    this.#changed.notify();
  }

  async unplug(nic: string): Promise<void> {
    await this.host.unplug(nic);
    this.#nics.delete(nic);
    this.#changed.notify();
  }

  async start(secret: Uint8Array | 'none' = OURS, ownClock = clock): Promise<this> {
    const self = { protocol: PROTOCOL, publicKey: this.id, port: 7904, name: this.#name, image: 'test' };
    this.#discovery = await startDiscovery({
      nics: { list: () => [...this.#nics.values()], onChange: (changed) => this.#changed.add(changed) },
      secret: secret === 'none' ? undefined : secret,
      self: () => self,
      members: () => 1 + this.seen.size,
      sought: () => this.sought,
      onSeen: (peer) => void this.seen.set(peer.name, peer),
      onBye: (id) => void this.byes.push(id),
      clock: ownClock,
      log,
      openDeviceSocket: (nic, port) => this.host.namespace.run(() => openDeviceSocket(nic, port)),
    });
    return this;
  }

  get discovery(): Discovery {
    if (!this.#discovery) throw new Error('discovery has not been started');
    return this.#discovery;
  }

  nic(name = 'eth0'): DiscoveryNicStats {
    const stats = this.discovery.stats().find(({ nic }) => nic === name);
    if (!stats) throw new Error(`discovery does not run on ${name}`);
    return stats;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#discovery?.[Symbol.asyncDispose]();
  }
}

/** Creates a member with these addresses on segments 0, 1 …, without starting it. */
export async function member(lan: Lan, name: string, ...cidrs: string[]): Promise<SsdpMember> {
  const created = new SsdpMember(lan, name);
  for (const [segment, cidr] of cidrs.entries()) await created.plug(`eth${segment}`, segment, cidr);
  return created;
}
