// The membership service: runs the SWIM protocol of core/ over a UDP socket in the overlay.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import { Membership } from './core/membership.ts';
import { LAN } from './core/settings.ts';
import type { MemberEntry } from '../../common/model/member/member.ts';
import { decodeDatagram, encodeDatagram } from './wire/datagram.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { EventRing } from '../../common/events/events.ts';
import { publishMemberEvent } from './member-events.ts';
import type { Overlay } from '../overlay/overlay.ts';

export interface MembershipServiceDeps {
  readonly overlay: Pick<Overlay, 'udpSocket' | 'peerHealth' | 'onFailover'>;
  /** This member's initial entry. */
  readonly self: MemberEntry;
  /** Derives the overlay address from a public key. */
  overlayOf(id: string): string;
  readonly clock: Clock;
  readonly log: Log;
  readonly events: EventRing;
  /** Called when the member list changes. */
  onChange(): void;
  /** Returns a uniform random number in [0, 1). */
  readonly random?: () => number;
}

/** Datagram counters for the metrics. */
export interface GossipCounts {
  sent: number;
  received: number;
  /** Datagrams that could not be decoded or processed. */
  refused: number;
}

/** The running service. Disposing of it first announces the departure to all members. */
export interface MembershipService extends AsyncDisposable {
  readonly core: Membership;
  readonly counts: GossipCounts;
}

/**
 * A 32-bit PC may handle only ten datagrams per second. Behind a long queue it would answer every probe too late, and the
 * retries would keep the queue full.
 */
const RECEIVE_BUFFER_BYTES = { amd64: 2 ** 20, i386: 2 ** 13 } as const;

/** Starts probing and gossiping. */
export async function startMembership(deps: MembershipServiceDeps, signal: AbortSignal): Promise<MembershipService> {
  signal.throwIfAborted();
  const { overlay, self, clock, log, events } = deps;
  const counts: GossipCounts = { sent: 0, received: 0, refused: 0 };
  const socket = overlay.udpSocket(PORTS.gossip);
  socket.on('error', (error) => log.warn('the gossip socket reported an error', { error: error.message }));
  try {
    socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES[self.abi]);
  } catch {
    // A smaller buffer only loses datagrams in a burst, and gossip is retransmitted.
  }
  const core = new Membership({
    clock,
    random: deps.random ?? (() => Math.random()),
    settings: LAN,
    self,
    event: (event) => {
      publishMemberEvent(events, event);
      deps.onChange();
    },
    reached: (id, directly) => overlay.peerHealth(id, directly),
    transport: {
      send: (to, message, offered) => {
        const { bytes, sent } = encodeDatagram(message, self.image, offered);
        counts.sent++;
        // Send errors are ignored, because the failure detector finds unreachable members by their silence.
        socket.send(bytes, PORTS.gossip, to, () => {});
        return sent;
      },
    },
  });
  socket.on('message', (bytes, from) => {
    counts.received++;
    try {
      const decoded = decodeDatagram(
        bytes,
        (id) => deps.overlayOf(id),
        (id) => core.entryOf(id),
      );
      if (decoded.kind === 'foreign') core.foreign(from.address, decoded.protocol, decoded.image);
      else core.receive(from.address, decoded.message, decoded.updates);
    } catch (error) {
      counts.refused++;
      log.debug('refused a gossip datagram', { from: from.address, error: String(error) });
    }
  });
  overlay.onFailover((id) => core.ping(id));
  core.start();
  return {
    core,
    counts,
    async [Symbol.asyncDispose]() {
      await new Promise<void>((resolve) => core.leave(resolve));
      core[Symbol.dispose]();
      socket.close();
    },
  };
}
