// The address source for DHCP, with its two fallbacks: a link-local address and busybox's DHCP client.
import { messageOf } from '../../common/base/errors.ts';
import type { DhcpOutput, Lease } from './core/machine.ts';
import type { LeaseTerms } from '../../common/model/net/dhcp.ts';
import { isLinkLocal } from '../../common/model/net/ipv4.ts';
import type { UdhcpcEvent } from './wire/udhcpc-event.ts';
import type { Link } from '../../system/linux/net/links.ts';
import { ConflictWatch } from './conflict-watch.ts';
import { DhcpClient } from './dhcp-client.ts';
import { freeLinkLocal } from './link-local-address.ts';
import type { NicAddress } from './nic-address.ts';
import type { AddressSource, ManagedNicDeps } from './nic-deps.ts';
import { UdhcpcFallback } from './udhcpc-fallback.ts';

/** busybox's client is tried after this many failed rounds of our own, then after twice as many, and so on. */
const ROUNDS_BEFORE_FALLBACK = 3;
const LINK_LOCAL_PREFIX = 16;

type Report = Parameters<DhcpOutput['report']>[0];
type Lost = Parameters<DhcpOutput['lost']>[1];

/**
 * Gets a lease with our own DHCP client. While no server answers, the NIC uses a link-local address. After three failed
 * rounds, busybox's client runs alongside ours.
 */
export class LeasedAddress implements AddressSource {
  readonly #deps: ManagedNicDeps;
  readonly #link: Link;
  readonly #address: NicAddress;
  #client: DhcpClient | undefined;
  #fallback: UdhcpcFallback | undefined;
  #conflicts: ConflictWatch | undefined;
  #ended = false;

  /** @param previousAddress an address to request again */
  constructor(deps: ManagedNicDeps, link: Link, address: NicAddress, previousAddress: string | undefined) {
    this.#deps = deps;
    this.#link = link;
    this.#address = address;
    this.#startClient(previousAddress);
  }

  get state(): string {
    const { current } = this.#address;
    if (current?.engine === 'udhcpc') return 'BOUND';
    if (current !== undefined && isLinkLocal(current.address)) return 'link-local';
    return this.#client?.machine.state ?? 'STOPPED';
  }

  async end(release: boolean): Promise<void> {
    this.#ended = true;
    const client = this.#client;
    if (release) client?.machine.release();
    const fallback = this.#fallback;
    this.#fallback = undefined;
    // The release message must come from the leased address, so the address is removed only afterwards.
    await Promise.all([client?.[Symbol.asyncDispose](), release ? fallback?.release() : fallback?.[Symbol.dispose]()]);
    this.#drop();
  }

  #startClient(previousAddress: string | undefined): void {
    try {
      this.#client = new DhcpClient(this.#deps, this.#link, this.#deps.hostname, {
        bound: (lease, renewed) => this.#bound(lease, renewed),
        lost: (lease, why) => this.#lost(lease, why),
        report: (what, detail) => this.#report(what, detail),
      });
      this.#client.machine.start(previousAddress);
    } catch (error) {
      this.#publish('nic.failed', messageOf(error));
    }
  }

  #bound(lease: Lease, renewed: boolean): void {
    this.#fallback?.[Symbol.dispose]();
    this.#fallback = undefined;
    this.#take(lease, 'plumpos', lease.from + lease.leaseSeconds * 1000);
    if (!renewed) this.#announce(lease, 'plumpos');
  }

  #take(terms: LeaseTerms, engine: 'plumpos' | 'udhcpc', ends: number): void {
    const { address, prefix, routes, mtu } = terms;
    this.#address.take({ address, prefix, routes, ends, engine, terms, ...(mtu === undefined ? {} : { mtu }) });
  }

  #announce({ address, prefix, server }: LeaseTerms, engine: string): void {
    const by = engine === 'plumpos' ? '' : `, obtained by busybox's client`;
    this.#publish('nic.lease', `${address}/${prefix} from ${server}${by}`, { address, server, engine });
    this.#watchConflicts(address);
  }

  #watchConflicts(address: string): void {
    this.#conflicts?.[Symbol.dispose]();
    this.#conflicts = undefined;
    const { name: nic, mac } = this.#link;
    try {
      this.#conflicts = new ConflictWatch({ nic, mac, address }, this.#deps.clock, () =>
        this.#client?.machine.conflict(),
      );
    } catch (error) {
      this.#deps.log.debug('cannot watch for address conflicts', { nic, why: messageOf(error) });
    }
  }

  #lost({ address }: Lease, why: Lost): void {
    if (why === 'released' || (why === 'no-link' && this.#ended)) return;
    this.#drop();
    this.#publish('nic.lease-lost', `lost the lease of ${address} (${why})`, { address, why });
  }

  #drop(): void {
    this.#conflicts?.[Symbol.dispose]();
    this.#conflicts = undefined;
    this.#address.drop();
  }

  #report(what: Report, detail: string): void {
    if (what === 'conflict') {
      this.#publish('nic.conflict', `declined ${detail} because another machine uses it`, { address: detail });
      this.#startFallbacks();
    } else if (what === 'nak') this.#onNak(detail);
    else
      this.#onFailedRound(
        what === 'no-answer' ? `the DHCP server ${detail} offers but does not confirm` : 'no DHCP server answers',
      );
  }

  #onNak(reason: string): void {
    this.#publish('nic.nak', `the DHCP server refused our address${reason && ` (${reason})`}`);
    // The refusal also covers an address that a previous agent left on the NIC.
    if (this.#address.current === undefined) this.#drop();
    if ((this.#client?.machine.rounds ?? 0) > 0) this.#startFallbacks();
  }

  #onFailedRound(why: string): void {
    const rounds = this.#client?.machine.rounds ?? 0;
    if (rounds === 1) this.#publish('nic.no-server', `${why}; a link-local address is used until a lease is granted`);
    this.#startFallbacks();
  }

  /** Starts the fallbacks, because there is no lease and there may be none for a long time. */
  #startFallbacks(): void {
    const rounds = this.#client?.machine.rounds ?? 0;
    if (this.#address.current === undefined) void this.#takeLinkLocal();
    if (isFallbackRound(rounds) && !this.#fallback) this.#startUdhcpc();
  }

  async #takeLinkLocal(): Promise<void> {
    const address = await freeLinkLocal(this.#link, this.#deps.clock);
    if (address === undefined || this.#ended || this.#address.current) return;
    this.#address.take({ address, prefix: LINK_LOCAL_PREFIX, routes: [], ends: Number.POSITIVE_INFINITY });
  }

  #startUdhcpc(): void {
    const { hostname, scratch, udhcpc, clock } = this.#deps;
    const nic = this.#link.name;
    this.#publish('nic.fallback', `trying busybox's DHCP client`);
    const fallback = new UdhcpcFallback({
      nic,
      hostname,
      clock,
      script: `${scratch}/udhcpc-${nic}`,
      program: udhcpc,
      onEvent: (event) => this.#onUdhcpcEvent(event),
      onEnd: () => {
        if (this.#fallback === fallback) this.#fallbackEnded();
      },
    });
    this.#fallback = fallback;
  }

  #onUdhcpcEvent(event: UdhcpcEvent): void {
    const previous = this.#address.current?.engine === 'udhcpc' ? this.#address.current : undefined;
    if (event.kind === 'none') {
      if (!previous) return;
      this.#drop();
      return this.#publish('nic.lease-lost', `lost the lease of ${previous.address}`, { address: previous.address });
    }
    const { terms } = event;
    void this.#client?.[Symbol.asyncDispose]();
    this.#client = undefined;
    this.#take(terms, 'udhcpc', this.#deps.clock.now() + terms.leaseSeconds * 1000);
    if (previous?.address !== terms.address) this.#announce(terms, 'udhcpc');
  }

  /**
   * busybox's client found no server, or died while it held a lease. In the second case our own client takes over and
   * requests the same address.
   */
  #fallbackEnded(): void {
    this.#fallback = undefined;
    if (!this.#client && !this.#ended) this.#startClient(this.#address.current?.address);
  }

  #publish(event: string, text: string, fields: Record<string, unknown> = {}): void {
    const nic = this.#link.name;
    this.#deps.publish(event, `${nic}: ${text}`, { nic, ...fields });
  }
}

function isFallbackRound(rounds: number): boolean {
  return Number.isInteger(Math.log2(rounds / ROUNDS_BEFORE_FALLBACK)) && rounds >= ROUNDS_BEFORE_FALLBACK;
}
