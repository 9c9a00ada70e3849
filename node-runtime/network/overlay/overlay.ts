// The overlay service: a WireGuard interface in its own network namespace, over which all members communicate.
import { writeFileSync } from 'node:fs';
import type { Socket as UdpSocket } from 'node:dgram';
import type { Server, Socket } from 'node:net';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { overlayMtu } from './core/overlay-mtu.ts';
import { deriveKey } from '../../common/model/derive-key.ts';
import type { Endpoint } from '../../common/model/member/member.ts';
import {
  isWireGuardKey,
  OVERLAY_PREFIX_LENGTH,
  overlayAddress,
  overlayPrefix,
} from '../../common/model/net/overlay-address.ts';
import { PATHS } from '../../common/model/paths.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { Check, NicStatus } from '../../common/model/member/status.ts';
import { readMtu } from '../../system/linux/net/links.ts';
import { connectInside, listenInside, udpInside } from './linux/namespace-sockets.ts';
import { type NetworkNamespace, openNamespace, removeNamespace } from '../../system/linux/net/netns.ts';
import { nftWithoutTools } from '../../system/linux/net/nft.ts';
import { setFilter } from './linux/overlay-filter.ts';
import { type RunCommand, runCommand } from '../../system/linux/process/run-command.ts';
import { dropKeys, loadOrCreateKeys, type WireGuardKeys } from './linux/wireguard-keys.ts';
import { WireGuard } from './linux/wireguard.ts';
import { overlayChecks } from './overlay-checks.ts';
import { type OverlayPeer, OverlayPeers, type PeerPath } from './overlay-peers.ts';

/** This member's identity in the overlay. */
export interface OverlaySelf {
  /** The WireGuard public key in base64. */
  readonly id: string;
  /** The IPv6 address in the overlay. It is empty without a cluster secret. */
  readonly overlay: string;
  /** WireGuard's UDP port on the LAN, or 0 if there is no overlay. */
  readonly port: number;
}

/** The encrypted network between the members. Disposing of it removes the interface, the namespace and the key. */
export interface Overlay extends AsyncDisposable {
  readonly self: OverlaySelf;
  /** Why the overlay could not start, which leaves this member alone. Undefined if it works. */
  readonly problem: string | undefined;
  /** Sets the complete list of peers and removes all others. It is cheap when nothing has changed. */
  setPeers(peers: readonly OverlayPeer[]): void;
  /** Reports the result of a probe. After two consecutive failures, another endpoint of the peer is tried. */
  peerHealth(id: string, ok: boolean): void;
  /** Reports an announcement from this endpoint, which makes the endpoint worth retrying. */
  peerHeard(id: string, endpoint: Pick<Endpoint, 'address' | 'port'>): void;
  /** Registers a callback that pings a peer after a failover. Any reply shows that the new endpoint works. */
  onFailover(ping: (id: string) => void): void;
  /** The keys of the peers that the previous agent had, if this one has taken over its interface. */
  readonly inheritedPeers: readonly string[];
  /** Returns the current route to each peer. */
  paths(): PeerPath[];
  /** Opens a UDP socket at this member's overlay address. The filter admits only the ports in common/model/net/ports.ts. */
  udpSocket(port: number): UdpSocket;
  /** Makes the server listen at this member's overlay address. */
  listenTcp(server: Server, port: number): void;
  /** Connects to another member. A refused connection is reported as the socket's `error` event. */
  connectTcp(address: string, port: number): Socket;
  /** Returns the `wireguard` and `firewall` checks for `plumpos status`. */
  checks(): Check[];
}

export interface OverlayDeps {
  /** The cluster secret. Without it there is no overlay. */
  readonly secret: Uint8Array | undefined;
  /** The local NICs, which determine the segments that we share with a peer. */
  readonly nics: { list(): readonly NicStatus[]; onChange(changed: () => void): Disposable };
  readonly clock: Clock;
  readonly log: Log;
  /** Tests replace these operations. */
  readonly system?: Partial<OverlaySystem>;
}

/** The Linux operations and paths that the overlay uses. */
export interface OverlaySystem {
  readonly run: RunCommand;
  /** Writes a kernel setting under /proc/sys. */
  write(file: string, value: string): void;
  /** Returns a NIC's MTU in bytes. */
  readMtu(nic: string): number;
  /** Opens the namespace, and creates it if necessary. */
  openNamespace(file: string): NetworkNamespace & Disposable;
  removeNamespace(file: string): void;
  readonly namespaceFile: string;
  readonly keyFile: string;
}

/** The network namespace of the overlay's interface. */
export const OVERLAY_NAMESPACE = '/run/netns/plumpos';

const REAL: OverlaySystem = {
  run: runCommand,
  write: (file, value) => writeFileSync(file, value),
  readMtu,
  openNamespace,
  removeNamespace,
  namespaceFile: OVERLAY_NAMESPACE,
  keyFile: `${PATHS.run}/wireguard.key`,
};

/**
 * Brings up `plump0` in the namespace `plumpos`, or adopts the one that a crashed agent left. Without a secret or
 * without WireGuard in the kernel, it does not throw but returns an inert overlay that has a `problem`.
 */
export async function startOverlay(deps: OverlayDeps, signal: AbortSignal): Promise<Overlay> {
  signal.throwIfAborted();
  const system = { ...REAL, ...deps.system };
  const keys = loadOrCreateKeys(system.keyFile);
  if (!deps.secret) return disabledOverlay(keys, '', 'there is no cluster secret', system);
  const prefix = overlayPrefix(deps.secret);
  const address = overlayAddress(prefix, keys.publicKey);
  try {
    const up = await bringUp(system, keys, { prefix, address, mtu: mtuOver(deps.nics.list(), system) }, deps.log);
    return new RunningOverlay(deps, deps.secret, system, {
      ...up,
      self: { id: keys.publicKey, overlay: address, port: up.port },
    });
  } catch (error) {
    deps.log.error('cannot start the overlay: this member stays alone', { error: messageOf(error) });
    return disabledOverlay(keys, address, messageOf(error), system);
  }
}

interface RunningDevice {
  readonly namespace: NetworkNamespace & Disposable;
  readonly device: WireGuard;
  readonly port: number;
  readonly mtu: number;
  /** The error that prevented the packet filter from being installed, if any. */
  readonly unfiltered: string | undefined;
  readonly inheritedPeers: readonly string[];
}

async function bringUp(
  system: OverlaySystem,
  keys: WireGuardKeys,
  { prefix, address, mtu }: { readonly prefix: string; readonly address: string; readonly mtu: number },
  log: Log,
): Promise<RunningDevice> {
  const namespace = system.openNamespace(system.namespaceFile);
  const device = new WireGuard(system.run, namespace, system.write);
  const inside: RunCommand = (file, args, options) => namespace.run(() => system.run(file, args, options));
  try {
    // Install the filter first, so that the interface is never up without it.
    const filtered = setFilter(inside, prefix, namespace.fresh, nftWithoutTools(namespace));
    const unfiltered = await filtered.then(() => undefined, messageOf);
    if (unfiltered !== undefined) log.warn('the overlay has no packet filter', { error: unfiltered });
    const existing = namespace.fresh ? undefined : await device.read();
    // A crashed agent's interface is reused without interruption if it has the same key and address. The address
    // differs if the secret has changed.
    const reused = existing?.publicKey === keys.publicKey && existing.port > 0 && (await device.hasAddress(address));
    const spec = { keys, port: PORTS.wireguard, address, prefixLength: OVERLAY_PREFIX_LENGTH, mtu };
    if (reused) await device.setMtu(mtu);
    const inheritedPeers = reused ? existing.peers.map(({ publicKey }) => publicKey) : [];
    const port = reused ? existing.port : await device.create(spec);
    return { namespace, device, port, mtu, unfiltered, inheritedPeers };
  } catch (error) {
    await device.remove();
    namespace[Symbol.dispose]();
    system.removeNamespace(system.namespaceFile);
    throw error;
  }
}

class RunningOverlay implements Overlay {
  readonly self: OverlaySelf;
  readonly problem = undefined;
  readonly #deps: OverlayDeps;
  readonly #system: OverlaySystem;
  readonly #prefix: string;
  readonly #up: RunningDevice;
  readonly #peers: OverlayPeers;
  readonly #listening: Disposable;
  readonly #mtuChanges = new SerialQueue();
  #mtu: number;
  #ping: (id: string) => void = () => {};

  constructor(
    deps: OverlayDeps,
    secret: Uint8Array,
    system: OverlaySystem,
    up: RunningDevice & { readonly self: OverlaySelf },
  ) {
    this.self = up.self;
    this.#deps = deps;
    this.#system = system;
    this.#prefix = overlayPrefix(secret);
    this.#up = up;
    this.#peers = new OverlayPeers({
      device: up.device,
      presharedKey: deriveKey(secret, 'plumpos wireguard psk v1').toString('base64'),
      ownAddresses: () => ownAddresses(deps.nics.list()),
      ping: (id) => this.#ping(id),
      clock: deps.clock,
      log: deps.log,
    });
    this.#mtu = up.mtu;
    this.#listening = deps.nics.onChange(() => {
      this.#peers.nicsChanged();
      this.#syncMtu();
    });
    // A lease may have arrived while the interface was being created.
    this.#syncMtu();
  }

  #syncMtu(): void {
    const { nics, log } = this.#deps;
    const sync = async () => {
      const mtu = mtuOver(nics.list(), this.#system);
      if (mtu !== this.#mtu) await this.#up.device.setMtu(mtu);
      this.#mtu = mtu;
    };
    this.#mtuChanges
      .run(sync)
      .catch((error: unknown) => log.warn('cannot change the MTU of the overlay', { error: messageOf(error) }));
  }

  setPeers(peers: readonly OverlayPeer[]): void {
    // The overlay address is derived from the key, so a peer cannot claim another member's address.
    const valid = peers.filter(({ id, overlay }) => isWireGuardKey(id) && overlay === overlayAddress(this.#prefix, id));
    if (valid.length < peers.length) this.#deps.log.debug('ignored peers whose address does not match their key', {});
    this.#peers.set(valid.filter(({ id }) => id !== this.self.id));
  }

  peerHealth(id: string, ok: boolean): void {
    this.#peers.probed(id, ok);
  }

  peerHeard(id: string, endpoint: Pick<Endpoint, 'address' | 'port'>): void {
    this.#peers.heard(id, endpoint);
  }

  onFailover(ping: (id: string) => void): void {
    this.#ping = ping;
  }

  get inheritedPeers(): readonly string[] {
    return this.#up.inheritedPeers;
  }

  paths(): PeerPath[] {
    return this.#peers.paths();
  }

  udpSocket(port: number): UdpSocket {
    return udpInside(this.#up.namespace, this.self.overlay, port);
  }

  listenTcp(server: Server, port: number): void {
    listenInside(this.#up.namespace, server, this.self.overlay, port);
  }

  connectTcp(address: string, port: number): Socket {
    return connectInside(this.#up.namespace, address, port);
  }

  checks(): Check[] {
    const now = this.#deps.clock.wall() / 1000;
    return overlayChecks({ port: this.self.port, unfiltered: this.#up.unfiltered, paths: this.paths(), now });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listening[Symbol.dispose]();
    this.#peers[Symbol.dispose]();
    await this.#up.device.remove();
    this.#up.namespace[Symbol.dispose]();
    this.#system.removeNamespace(this.#system.namespaceFile);
    dropKeys(this.#system.keyFile);
  }
}

function mtuOver(nics: readonly NicStatus[], system: OverlaySystem): number {
  return overlayMtu(nics.filter(({ address }) => address !== undefined).map(({ name }) => system.readMtu(name)));
}

/** Returns the addresses of the NICs that have a carrier. */
function ownAddresses(nics: readonly NicStatus[]): { address: string; prefix: number }[] {
  return nics.flatMap(({ carrier, address, prefix }) =>
    carrier && address !== undefined && prefix !== undefined ? [{ address, prefix }] : [],
  );
}

function disabledOverlay(keys: WireGuardKeys, overlay: string, problem: string, system: OverlaySystem): Overlay {
  const refuse = (): never => {
    throw new PlumpError('PLUMP_SYSTEM', `no overlay on this member: ${problem}`);
  };
  return {
    self: { id: keys.publicKey, overlay, port: 0 },
    problem,
    setPeers() {},
    peerHealth() {},
    peerHeard() {},
    onFailover() {},
    inheritedPeers: [],
    paths: () => [],
    udpSocket: refuse,
    listenTcp: refuse,
    connectTcp: refuse,
    checks: () => [{ name: 'wireguard', ok: false, text: `this member stays alone: ${problem}` }],
    async [Symbol.asyncDispose]() {
      system.removeNamespace(system.namespaceFile);
      dropKeys(system.keyFile);
    },
  };
}
