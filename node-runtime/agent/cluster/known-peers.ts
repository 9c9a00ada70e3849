// Merges the peers from discovery and from gossip into the peer list for WireGuard.
import type { Clock } from '../../common/base/clock.ts';
import type { Endpoint, NodeView } from '../../common/model/member/member.ts';
import type { SeenPeer } from '../../network/discovery/discovery.ts';
import type { OverlayPeer } from '../../network/overlay/overlay-peers.ts';

/** How long an announcement stays valid. */
const HINT_TTL_MS = 600_000;
/** Only the newest announced peers are kept. Members that are known through gossip do not count. */
const MAX_HINTS = 4096;
const MAX_ENDPOINTS = 8;

/** The peers for WireGuard: those that were announced recently, and those that membership knows. */
export class KnownPeers {
  readonly #clock: Clock;
  readonly #hints = new Map<string, { readonly seen: SeenPeer; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an announcement. Returns whether it has changed the peer's endpoints. */
  seen(peer: SeenPeer): boolean {
    const before = this.#hints.get(peer.id)?.seen.endpoints;
    this.#hints.delete(peer.id);
    this.#hints.set(peer.id, { seen: peer, at: this.#clock.now() });
    const oldest = this.#hints.keys().next().value;
    if (this.#hints.size > MAX_HINTS && oldest !== undefined) this.#hints.delete(oldest);
    return JSON.stringify(before) !== JSON.stringify(peer.endpoints);
  }

  /** Records an SSDP byebye. */
  gone(id: string): void {
    this.#hints.delete(id);
  }

  /** Returns the peers that WireGuard should have, given the current members. */
  peers(members: readonly NodeView[]): OverlayPeer[] {
    const cutoff = this.#clock.now() - HINT_TTL_MS;
    for (const [id, hint] of this.#hints) if (hint.at < cutoff) this.#hints.delete(id);
    const peers = new Map<string, OverlayPeer>();
    for (const { seen } of this.#hints.values()) peers.set(seen.id, seen);
    for (const member of members) {
      const hint = peers.get(member.id);
      if (member.self || (member.state === 'left' && hint === undefined)) continue;
      const endpoints = merge(member.endpoints, hint?.endpoints ?? []);
      peers.set(member.id, { id: member.id, overlay: member.overlay, endpoints });
    }
    return [...peers.values()];
  }
}

/** A member's own endpoints come first. An announcement may add an address that gossip has not delivered yet. */
function merge(own: readonly Endpoint[], announced: readonly Endpoint[]): Endpoint[] {
  const additional = announced.filter(
    ({ address, port }) => !own.some((endpoint) => endpoint.address === address && endpoint.port === port),
  );
  return [...own, ...additional].slice(0, MAX_ENDPOINTS);
}
