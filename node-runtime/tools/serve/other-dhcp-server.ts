// Finds out whether a network has another DHCP server that hands out addresses.
import { randomInt } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '../../common/base/errors.ts';
import type { LanInterface } from '../../system/linux/net/lan-interfaces.ts';
import type { Instruction } from '../../system/linux/net/socket-filter.ts';
import { openPacketSocket, type PacketSocket } from '../../network/nic/linux/packet-socket.ts';
import { encodeRequest } from '../../network/nic/wire/codec.ts';
import { broadcastPacket } from '../../network/nic/wire/udp-frame.ts';

const IPV4 = 0x0800;
/** A server may ping an address for three seconds before it offers it. */
const PROBE_SECONDS = 5;
const PROBE_INTERVAL_MS = 60_000;
/** Offsets from the start of the UDP header. */
const XID = 12;
const OFFERED_ADDRESS = 24;
/** The most packets read at once, so that a flood cannot stall the server. */
const MAX_READ = 500;

/**
 * Sends DHCPDISCOVER and never accepts an offer. It uses a packet socket, which receives what the firewall drops and
 * stays usable after this process has dropped root. This machine's own server does not see its requests.
 */
export class DhcpProbe implements Disposable {
  readonly #lan: LanInterface;
  readonly #xid = randomInt(2 ** 32);
  readonly #socket: PacketSocket;

  /** The caller must still be root. */
  constructor(lan: LanInterface) {
    this.#lan = lan;
    this.#socket = openPacketSocket(lan.name, IPV4, transactionFilter(this.#xid));
  }

  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
  }

  /** @throws PlumpError PLUMP_BUSY if another server makes an offer */
  async check(signal: AbortSignal): Promise<void> {
    for (let secs = 0; secs < PROBE_SECONDS; secs++) {
      this.#send(secs);
      await wait(1000, undefined, { signal });
      const other = this.#offeringServer();
      if (other !== undefined)
        throw new PlumpError('PLUMP_BUSY', `${other} already hands out addresses on ${this.#lan.name}`, {
          hint: 'leave --dhcp out: the PCs then get their addresses from that server and their system from this one',
        });
    }
  }

  /** Repeats the check every minute, because a router may be plugged in later. */
  async watch(signal: AbortSignal): Promise<never> {
    for (;;) {
      await wait(PROBE_INTERVAL_MS - PROBE_SECONDS * 1000, undefined, { signal });
      await this.check(signal);
    }
  }

  #send(secs: number): void {
    const request = encodeRequest({ kind: 'discover', xid: this.#xid, secs, mac: this.#lan.mac });
    try {
      this.#socket.broadcast(broadcastPacket(request));
    } catch {
      // The interface is down. The server stops if it stays so.
    }
  }

  /** Packets that arrived before the filter was attached may be anything. */
  #offeringServer(): string | undefined {
    for (let read = 0; read < MAX_READ; read++) {
      const packet = this.#socket.receive();
      if (packet === undefined) break;
      const udp = packet.subarray(4 * (packet.readUInt8(0) & 15));
      if (udp.length < OFFERED_ADDRESS + 4 || udp.readUInt32BE(XID) !== this.#xid) continue;
      const source = packet.subarray(12, 16).join('.');
      // A proxy server offers the address 0.0.0.0.
      if (udp.readUInt32BE(OFFERED_ADDRESS) !== 0 && source !== this.#lan.address) return source;
    }
    return undefined;
  }
}

/** Accepts only the UDP packets that have this transaction ID. */
function transactionFilter(xid: number): Instruction[] {
  const [loadByte, loadHeaderLength, loadWordAfterHeader, jumpEqual, accept] = [0x30, 0xb1, 0x40, 0x15, 0x06];
  const [protocolField, udp] = [9, 17];
  return [
    [loadByte, 0, 0, protocolField],
    [jumpEqual, 0, 4, udp],
    [loadHeaderLength, 0, 0, 0],
    [loadWordAfterHeader, 0, 0, XID],
    [jumpEqual, 0, 1, xid],
    [accept, 0, 0, 0xffff],
    [accept, 0, 0, 0],
  ];
}
