// Tells whether home has itself lost the network on which it reached a member.
import type { Clock } from '../../../../common/base/clock.ts';
import type { NodeView } from '../../../../common/model/member/member.ts';
import { isInSubnet } from '../../../../common/model/net/ipv4.ts';

/** An IPv4 network on an interface that has a link. */
export interface OwnNetwork {
  /** As in 192.168.1.0/24. */
  readonly subnet: string;
  /** The MAC address of its router, if that is known. It tells two rooms with the same subnet apart. */
  readonly router?: string | undefined;
}

/** Home's networks at one moment. */
export interface NetworkState {
  readonly all: readonly OwnNetwork[];
  /** Those that a packet to this LAN address depends on. */
  towards(address: string): readonly OwnNetwork[];
}

export interface NetworkAccess {
  read(): NetworkState;
  /** The LAN address to which the overlay sends a member's packets. */
  addressOf(member: string): string | undefined;
  /** The networks by member, for an agent that restarts while home is away. */
  load(): ReadonlyMap<string, readonly OwnNetwork[]>;
  save(used: ReadonlyMap<string, readonly OwnNetwork[]>): void;
}

const READ_INTERVAL_MS = 1000;
const RECORD_INTERVAL_MS = 5000;
const MAX_REMEMBERED = 4096;

export class OwnNetworks {
  readonly #access: NetworkAccess;
  readonly #clock: Clock;
  readonly #used: Map<string, readonly OwnNetwork[]>;
  readonly #recordedAt = new Map<string, number>();
  readonly #lostAt = new Map<string, number>();
  #last: { readonly state: NetworkState; readonly atMs: number } | undefined;

  constructor(access: NetworkAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
    this.#used = new Map(access.load());
  }

  /** Call it for each answer of a member. */
  reached(member: string): void {
    const now = this.#clock.now();
    this.#lostAt.delete(member);
    if (now - (this.#recordedAt.get(member) ?? Number.NEGATIVE_INFINITY) < RECORD_INTERVAL_MS) return;
    this.#recordedAt.set(member, now);
    const address = this.#access.addressOf(member);
    const networks = address === undefined ? [] : this.#state().towards(address);
    if (networks.length === 0 || JSON.stringify(networks) === JSON.stringify(this.#used.get(member))) return;
    this.#used.set(member, networks);
    for (const old of [...this.#used.keys()].slice(0, -MAX_REMEMBERED)) this.#used.delete(old);
    this.#access.save(this.#used);
  }

  /** A lost network does not count if one of its members has been heard since, as through a VPN. */
  isAwayFrom(member: string, members: readonly NodeView[]): boolean {
    const lost = this.#used.get(member)?.find((used) => !this.#state().all.some((own) => isSame(own, used)));
    if (lost === undefined) {
      this.#lostAt.delete(member);
      return false;
    }
    const now = this.#clock.now();
    const lostAt = this.#lostAt.get(member) ?? now;
    this.#lostAt.set(member, lostAt);
    const heard = members.filter(({ self, state, silentMs }) => !self && state === 'alive' && silentMs < now - lostAt);
    return !heard.some(({ addresses }) => addresses.some((address) => isInSubnet(address, lost.subnet)));
  }

  #state(): NetworkState {
    const atMs = this.#clock.now();
    if (this.#last === undefined || atMs - this.#last.atMs >= READ_INTERVAL_MS)
      this.#last = { state: this.#access.read(), atMs };
    return this.#last.state;
  }
}

function isSame(a: OwnNetwork, b: OwnNetwork): boolean {
  return a.subnet === b.subnet && (a.router === undefined || b.router === undefined || a.router === b.router);
}
