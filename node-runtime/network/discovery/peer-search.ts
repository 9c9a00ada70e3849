// Finds members on other networks by direct calls to known addresses, and answers such calls.
import type { Clock } from '../../common/base/clock.ts';
import { having, integer, list, text } from '../../common/base/decoder.ts';
import { isHostAddress, isOnSubnet } from '../../common/model/net/ipv4.ts';
import { type Endpoint, isLiving, type NodeView } from '../../common/model/member/member.ts';
import { isWireGuardKey } from '../../common/model/net/overlay-address.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { Check } from '../../common/model/member/status.ts';
import { batchOf } from './core/sought-peers.ts';
import type { DirectPort } from './direct-port.ts';
import { announcedName, type SeenPeer } from './discovery.ts';
import type { PeerList } from './peer-list.ts';
import { MAX_ENDPOINTS } from './wire/announcement.ts';

/** The argument and the result of the call `search`. Like its datagrams, this must never change. */
type Introduction = Omit<SeenPeer, 'overlay' | 'nic'>;

const decodeIntroduction = having<Introduction>({
  id: text({ max: 44 }),
  name: text({ pattern: /^[A-Za-z0-9][A-Za-z0-9.-]{0,62}$/ }),
  image: text({ pattern: /^[\w.-]{0,64}$/ }),
  protocol: integer(1, 99_999),
  endpoints: list(having({ address: text(), port: integer(1, 65_535), prefix: integer(0, 32) }), MAX_ENDPOINTS),
});

/** A page fits into one Ethernet frame. */
const PAGE_SIZE = 64;
const MAX_LISTED = 16 * PAGE_SIZE;
const decodeListRequest = having<{ protocol: number; skip: number }>({ protocol: integer(), skip: integer() });
const decodePage = list(text({ max: 15 }), PAGE_SIZE);

export interface PeerSearchDeps {
  readonly port: Pick<DirectPort, 'call'>;
  readonly peers: Pick<PeerList, 'named' | 'all' | 'learn' | 'problem'>;
  /** Returns the addresses of the map. */
  mapped(): readonly string[];
  /** Returns all members, this one first. */
  members(): readonly NodeView[];
  onSeen(peer: Introduction): void;
  readonly clock: Clock;
}

const ROUND_MS = 10_000;
const LIMITS = { retryMs: 3000, silenceMs: 9000 } as const;
/** An address counts as answering for this long. */
const ANSWERED_MS = 3 * ROUND_MS;

export class PeerSearch implements Disposable {
  readonly #deps: PeerSearchDeps;
  readonly #answeredMs = new Map<string, number>();
  #timer: Disposable | undefined;
  #round = 0;

  constructor(deps: PeerSearchDeps) {
    this.#deps = deps;
  }

  /** Searches now, and then in rounds, at each address that no living member has announced as its own. */
  start(): void {
    const { peers, mapped, members, clock } = this.#deps;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    if (peers.all.length + mapped().length === 0) return;
    this.#timer = clock.after(ROUND_MS, () => this.start());
    const known = this.#livingAddresses();
    const missing = (addresses: readonly string[]) => addresses.filter((address) => !known.has(address));
    this.#searchAt([...missing(peers.all), ...batchOf(missing(mapped()), this.#round++)]);
    // Nothing is learned while a new address is silent, so that a mistyped one shows.
    const reached = this.#reached();
    if (reached === undefined) return;
    const isLocal = (address: string) => members()[0]?.endpoints.some((own) => isOnSubnet(address, own)) === true;
    peers.learn([...known].filter((address) => !isLocal(address)));
    this.#searchIncompatible(reached).catch(() => {});
  }

  /** Answers the call `members` with one page of the addresses of the members that the caller's gossip cannot find. */
  list(args: unknown): string[] {
    const { protocol, skip } = decodeListRequest(args, 'members');
    const foreign = this.#deps
      .members()
      .filter((member) => member.protocol !== protocol && (isLiving(member) || member.state === 'incompatible'));
    const addresses = foreign.flatMap((member) => member.addresses[0] ?? []);
    return addresses.toSorted().slice(skip, skip + PAGE_SIZE);
  }

  /**
   * Answers the call `search`. Behind NAT the caller's WireGuard port has an unknown number, so this member waits for
   * the caller's handshake.
   */
  answer(args: unknown): Introduction {
    this.#deps.onSeen(introductionIn(args));
    return this.#own();
  }

  /** The check `peer`, which exists only if an address was named. */
  checks(): Check[] {
    const { peers } = this.#deps;
    if (peers.problem !== undefined) return [{ name: 'peer', ok: false, text: peers.problem }];
    const found = this.#reached();
    if (found !== undefined) return [{ name: 'peer', ok: true, text: `${found} answers` }];
    const causes = `it is off, has another key or an older release, or UDP port ${PORTS.direct} is blocked`;
    const text = `${peers.named.join(', ')} does not answer: ${causes}`;
    return this.#others().length === 0 ? [] : [{ name: 'peer', ok: false, text }];
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  /** An image may name the same peer for all nodes, including that peer itself. */
  #others(): string[] {
    const own = this.#deps.members()[0]?.addresses ?? [];
    return this.#deps.peers.all.filter((address) => !own.includes(address));
  }

  /** Returns a named or learned address at which a member is up. */
  #reached(): string | undefined {
    const [known, now] = [this.#livingAddresses(), this.#deps.clock.now()];
    const isRecent = (address: string) => now - (this.#answeredMs.get(address) ?? -Infinity) < ANSWERED_MS;
    return this.#others().find((address) => known.has(address) || isRecent(address));
  }

  #searchAt(addresses: readonly string[]): void {
    for (const address of new Set(addresses)) this.#search(address).catch(() => {});
  }

  /** Gossip does not cross protocols, and `reboot --all` must find every node after an upgrade. */
  async #searchIncompatible(address: string): Promise<void> {
    const { port, members } = this.#deps;
    const protocol = members()[0]?.protocol;
    for (let skip = 0, isLast = false; !isLast && skip < MAX_LISTED; skip += PAGE_SIZE) {
      const page = decodePage(await port.call(address, 'members', { protocol, skip }, LIMITS), 'members');
      this.#searchAt(page.filter((other) => isHostAddress(other) && !this.#others().includes(other)));
      isLast = page.length < PAGE_SIZE;
    }
  }

  /** The address that was called may be that of a VPN, which the member does not announce. */
  async #search(address: string): Promise<void> {
    const { port, onSeen, clock } = this.#deps;
    const peer = introductionIn(await port.call(address, 'search', this.#own(), LIMITS));
    const called: Endpoint = peer.endpoints.find((endpoint) => endpoint.address === address) ?? {
      address,
      prefix: 32,
      port: peer.endpoints[0]?.port ?? PORTS.wireguard,
    };
    const wasAlone = this.#reached() === undefined;
    if (this.#others().includes(address)) this.#answeredMs.set(address, clock.now());
    if (wasAlone && this.#reached() !== undefined) this.#searchIncompatible(address).catch(() => {});
    onSeen({ ...peer, endpoints: [called, ...peer.endpoints.filter((endpoint) => endpoint !== called)] });
  }

  #livingAddresses(): Set<string> {
    const living = this.#deps.members().filter(isLiving);
    return new Set(living.flatMap(({ addresses }) => addresses));
  }

  #own(): Introduction {
    const [{ id, name, image, protocol, endpoints }] = this.#deps.members() as [NodeView];
    return { id, name: announcedName(name), image, protocol, endpoints: endpoints.slice(0, MAX_ENDPOINTS) };
  }
}

function introductionIn(value: unknown): Introduction {
  const { id, name, image, protocol, endpoints } = decodeIntroduction(value, 'search');
  if (!isWireGuardKey(id)) throw new Error('the search has an invalid key');
  const usable = endpoints.filter(({ address }) => isHostAddress(address));
  return {
    id,
    name,
    image,
    protocol,
    endpoints: usable.map(({ address, port, prefix }) => ({ address, port, prefix })),
  };
}
