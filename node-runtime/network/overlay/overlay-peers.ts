// Reconciles WireGuard's peer list with the membership, and fails over between the endpoints of a peer.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import {
  choose,
  endpointText,
  forgetFailures,
  heard,
  MISSES_ALLOWED,
  neverAnswered,
  newPath,
  type OwnAddress,
  type Path,
  probed,
  silent,
} from './core/endpoint-choice.ts';
import type { Endpoint } from '../../common/model/member/member.ts';
import type { PeerState, WireGuard, WireGuardPeer } from './linux/wireguard.ts';

const RECONCILE_INTERVAL_MS = 30_000;
const RETRY_MS = 5_000;
/** The reconciliation interval while a new peer has not completed a handshake. */
const NEW_PEER_INTERVAL_MS = 2_000;
/**
 * After a failover, the new endpoint must deliver a packet within this time. All endpoints of a peer with three NICs
 * are thus tried well before the peer is declared dead.
 */
const TRIAL_MS = 1000;
/** How long a peer counts as new. The peers of a crashed agent are also kept this long, until they are rediscovered. */
const NEW_PEER_MS = 60_000;
/** Changes within this time are batched into one command. */
const DEBOUNCE_MS = 20;
/**
 * Stateful firewalls forget a UDP flow after 30 s or more. Very large clusters send no keepalives, because their
 * members communicate often enough anyway.
 */
const KEEPALIVE_S = 25;
const MAX_KEEPALIVE_PEERS = 256;

/** A peer as the membership reports it. */
export interface OverlayPeer {
  readonly id: string;
  readonly overlay: string;
  readonly endpoints: readonly Endpoint[];
}

/** The current route to a peer. */
export interface PeerPath {
  readonly id: string;
  readonly endpoint: string | undefined;
  /** The time of the last handshake in seconds since 1970, or 0 if there was none. */
  readonly handshake: number;
}

export interface OverlayPeersDeps {
  readonly device: Pick<WireGuard, 'read' | 'change'>;
  readonly presharedKey: string;
  ownAddresses(): readonly OwnAddress[];
  /** Sends the peer a packet that it must answer, in order to test a new endpoint. */
  ping(id: string): void;
  readonly clock: Clock;
  readonly log: Log;
}

interface TrackedPeer {
  peer: OverlayPeer;
  path: Path;
  /** True once the peer has answered a probe. */
  met: boolean;
  readonly since: number;
  /** The endpoint is on trial until `until`. It passes if the byte counter has grown beyond `received` by then. */
  trial?: { readonly until: number; readonly received: number } | undefined;
}

/** Keeps WireGuard's peers equal to the wanted ones, each with its best endpoint. */
export class OverlayPeers implements Disposable {
  readonly #deps: OverlayPeersDeps;
  readonly #wanted = new Map<string, TrackedPeer>();
  /** The kernel's peers, as last read. */
  #actual = new Map<string, PeerState>();
  /** The peers that the kernel had when the agent started. Undefined before the first read. */
  #inherited: Set<string> | undefined;
  readonly #started: number;
  #timer: Disposable | undefined;
  #due = Number.POSITIVE_INFINITY;
  #reconciling = false;
  #rerun = false;
  #closed = false;

  constructor(deps: OverlayPeersDeps) {
    this.#deps = deps;
    this.#started = deps.clock.now();
    this.#reconcileIn(DEBOUNCE_MS);
  }

  set(peers: readonly OverlayPeer[]): void {
    const ids = new Set(peers.map(({ id }) => id));
    let changed = false;
    for (const id of this.#wanted.keys()) if (!ids.has(id)) changed = this.#wanted.delete(id) || changed;
    for (const peer of peers) {
      const tracked = this.#wanted.get(peer.id);
      if (tracked && sameEndpoints(tracked.peer.endpoints, peer.endpoints)) continue;
      changed = true;
      const path = tracked ? forgetFailures(tracked.path) : newPath();
      const since = tracked?.since ?? this.#deps.clock.now();
      this.#wanted.set(peer.id, { peer, path, since, met: tracked?.met === true });
    }
    if (changed) this.#reconcileIn(DEBOUNCE_MS);
  }

  probed(id: string, ok: boolean): void {
    const tracked = this.#wanted.get(id);
    if (!tracked) return;
    tracked.met ||= ok;
    if (ok) tracked.trial = undefined;
    tracked.path = probed(tracked.path, ok, this.#deps.clock.now());
    if (tracked.path.misses > 0 && tracked.path.misses % MISSES_ALLOWED === 0) this.#reconcileIn(DEBOUNCE_MS);
  }

  heard(id: string, endpoint: Pick<Endpoint, 'address' | 'port'>): void {
    const tracked = this.#wanted.get(id);
    if (!tracked) return;
    const path = heard(tracked.path, endpointText(endpoint), this.#deps.clock.now());
    if (path === tracked.path) return;
    tracked.path = path;
    this.#reconcileIn(DEBOUNCE_MS);
  }

  /** Retries failed endpoints, because our own addresses changed. */
  nicsChanged(): void {
    for (const tracked of this.#wanted.values()) tracked.path = forgetFailures(tracked.path);
    this.#reconcileIn(DEBOUNCE_MS);
  }

  paths(): PeerPath[] {
    return [...this.#wanted.keys()].map((id) => {
      const actual = this.#actual.get(id);
      return { id, endpoint: actual?.endpoint, handshake: actual?.handshake ?? 0 };
    });
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #reconcileIn(ms: number): void {
    const due = this.#deps.clock.now() + ms;
    if (this.#closed || due >= this.#due) return;
    this.#due = due;
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#deps.clock.after(ms, () => {
      this.#due = Number.POSITIVE_INFINITY;
      void this.#reconcile();
    });
  }

  /** Runs one reconciliation at a time. With two at once, the one with older data could write last. */
  async #reconcile(): Promise<void> {
    if (this.#reconciling) {
      this.#rerun = true;
      return;
    }
    this.#reconciling = true;
    try {
      await this.#reconcileOnce();
      this.#reconcileIn(
        this.#rerun ? DEBOUNCE_MS : this.#awaitsHandshake() ? NEW_PEER_INTERVAL_MS : RECONCILE_INTERVAL_MS,
      );
    } catch (error) {
      this.#deps.log.warn('cannot update the WireGuard peers', { error: messageOf(error) });
      this.#reconcileIn(RETRY_MS);
    } finally {
      this.#reconciling = false;
      this.#rerun = false;
    }
  }

  async #reconcileOnce(): Promise<void> {
    const state = await this.#deps.device.read();
    this.#actual = new Map(state?.peers.map((peer) => [peer.publicKey, peer]));
    const inherited = this.#inheritedPeers();
    const remove = [...this.#actual.keys()].filter((id) => !this.#wanted.has(id) && !inherited.has(id));
    const add: WireGuardPeer[] = [];
    for (const tracked of this.#wanted.values()) {
      const set = this.#choose(tracked);
      if (set || !this.#actual.has(tracked.peer.id)) add.push(this.#describe(tracked, set));
    }
    await this.#deps.device.change(add, remove);
    for (const { publicKey, endpoint } of add) {
      const before = this.#actual.get(publicKey) ?? { handshake: 0, received: 0, endpoint: undefined };
      this.#actual.set(publicKey, { ...before, publicKey, endpoint: endpoint ?? before.endpoint });
      if (this.#wanted.get(publicKey)?.trial !== undefined) this.#deps.ping(publicKey);
    }
    for (const id of remove) this.#actual.delete(id);
    if ([...this.#wanted.values()].some(({ trial }) => trial !== undefined)) this.#reconcileIn(TRIAL_MS);
  }

  /** Returns the peers that a crashed agent left in the kernel. They keep working until this agent rediscovers them. */
  #inheritedPeers(): ReadonlySet<string> {
    this.#inherited ??= new Set(this.#actual.keys());
    for (const id of this.#wanted.keys()) this.#inherited.delete(id);
    if (this.#deps.clock.now() - this.#started > NEW_PEER_MS) this.#inherited.clear();
    return this.#inherited;
  }

  #awaitsHandshake(): boolean {
    const now = this.#deps.clock.now();
    return [...this.#wanted].some(([id, { since }]) => now - since < NEW_PEER_MS && !this.#actual.get(id)?.handshake);
  }

  #choose(tracked: TrackedPeer): Endpoint | undefined {
    const { peer } = tracked;
    const actual = this.#actual.get(peer.id);
    const now = this.#deps.clock.now();
    const path = observedPath(tracked, actual, now);
    const candidates = { ours: this.#deps.ownAddresses(), theirs: peer.endpoints, actual: actual?.endpoint };
    // A peer that the kernel does not have is set up from scratch.
    const choice = choose(actual ? path : { ...path, current: undefined }, candidates, now);
    tracked.path = choice.path;
    if (choice.set && actual && tracked.met && peer.endpoints.length > 1)
      tracked.trial = { until: now + TRIAL_MS, received: actual.received };
    const from = actual?.endpoint ?? path.current;
    const to = choice.set && endpointText(choice.set);
    // The only endpoint of a silent peer is set repeatedly, which is not worth logging.
    if (to !== undefined && path.current !== undefined && to !== from)
      this.#deps.log.info('switched to another endpoint of a peer', { peer: peer.id, from, to });
    return choice.set;
  }

  #describe({ peer }: TrackedPeer, endpoint: Endpoint | undefined): WireGuardPeer {
    return {
      publicKey: peer.id,
      presharedKey: this.#deps.presharedKey,
      address: peer.overlay,
      endpoint: endpoint && endpointText(endpoint),
      keepalive: this.#wanted.size <= MAX_KEEPALIVE_PEERS ? KEEPALIVE_S : 0,
    };
  }
}

/** Updates the path to a peer with the kernel's handshake time and byte counter. */
function observedPath(tracked: TrackedPeer, actual: PeerState | undefined, now: number): Path {
  const { peer, path, trial } = tracked;
  // A peer that is known only from its announcements is not probed, so the handshake is the only evidence.
  const isUnprobed = !tracked.met && peer.endpoints.length > 1 && actual?.handshake === 0;
  if (isUnprobed) return neverAnswered(path, now);
  if (trial === undefined || now < trial.until) return path;
  tracked.trial = undefined;
  return actual !== undefined && actual.received > trial.received ? path : silent(path);
}

/** Ignores the order, because each announcement puts its own source address first. */
function sameEndpoints(a: readonly Endpoint[], b: readonly Endpoint[]): boolean {
  const text = (endpoints: readonly Endpoint[]) =>
    endpoints
      .map((endpoint) => `${endpointText(endpoint)}/${endpoint.prefix}`)
      .toSorted()
      .join(' ');
  return text(a) === text(b);
}
