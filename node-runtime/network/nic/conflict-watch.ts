// Defends an address in use against conflicting ARP claims (RFC 5227 §2.4).
import type { Clock } from '../../common/base/clock.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { ARP, arpAnnouncement, arpUses } from './wire/arp.ts';
import { conflictFilter } from './linux/arp-filter.ts';
import { openPacketSocket, type PacketSocket } from './linux/packet-socket.ts';

const POLL_INTERVAL_MS = 2000;
/** A second claim within this time after a defence costs us the address (RFC 5227 §2.4, DEFEND_INTERVAL). */
const DEFEND_INTERVAL_MS = 10_000;
/** The maximum number of packets read per poll. Reading more of a flood would add no information. */
const MAX_READ = 32;

/** The address to defend, and the NIC that has it. */
export interface DefendedAddress {
  readonly nic: string;
  readonly mac: string;
  readonly address: string;
}

/**
 * Watches for another machine that uses our address. The first claim is answered with an announcement, so that one
 * forged packet has no effect. If the claims continue we give the address up, because a shared address is useless to
 * both machines (RFC 5227 §2.4 b).
 */
export class ConflictWatch implements Disposable {
  readonly #address: DefendedAddress;
  readonly #clock: Clock;
  readonly #lost: () => void;
  readonly #socket: PacketSocket;
  #timer: Disposable;
  #defendedAt = Number.NEGATIVE_INFINITY;

  /**
   * Starts by announcing the address.
   * @throws PlumpError PLUMP_SYSTEM if the NIC has disappeared
   */
  constructor(defended: DefendedAddress, clock: Clock, lost: () => void) {
    this.#address = defended;
    this.#clock = clock;
    this.#lost = lost;
    this.#socket = openPacketSocket(defended.nic, ARP, conflictFilter(defended));
    this.#timer = this.#schedulePoll();
    this.#announce();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#socket[Symbol.dispose]();
  }

  #schedulePoll(): Disposable {
    const poll = () => {
      this.#timer = this.#schedulePoll();
      if (this.#isClaimed()) this.#onClaim();
    };
    return pollAfter(this.#clock, POLL_INTERVAL_MS, poll, { evenAtRest: true });
  }

  #isClaimed(): boolean {
    const { mac, address } = this.#address;
    for (let i = 0; i < MAX_READ; i++) {
      const packet = this.#socket.receive();
      if (!packet) return false;
      if (arpUses(packet, mac, address)) return true;
    }
    return false;
  }

  #onClaim(): void {
    const now = this.#clock.now();
    if (now - this.#defendedAt < DEFEND_INTERVAL_MS) return this.#lost();
    this.#defendedAt = now;
    this.#announce();
  }

  #announce(): void {
    const { mac, address } = this.#address;
    try {
      this.#socket.broadcast(arpAnnouncement(mac, address));
    } catch {
      // The NIC has just disappeared, or its queue is full. The next claim is answered again.
    }
  }
}
