// Sends Wake-on-LAN packets.
import { type Clock, sleep } from '../../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { openPacketSocket } from '../../../network/nic/linux/packet-socket.ts';

/** The EtherType that etherwake uses. A frame needs no route and passes the sender's IP firewall. */
const WAKE_ON_LAN = 0x0842;
/** Nothing acknowledges a packet, so each is repeated. */
const ROUNDS = 3;
/** A sleeping NIC's link runs at 10 Mbit/s, and the socket does not block when its buffer is full. */
const GAP_MS = 1;

/**
 * Broadcasts the magic packet for each MAC address on each NIC.
 * @throws PlumpError PLUMP_SYSTEM if no NIC could send them
 */
export async function sendMagicPackets(nics: readonly string[], macs: readonly string[], clock: Clock): Promise<void> {
  const outcomes = await Promise.allSettled(nics.map((nic) => sendOn(nic, macs, clock)));
  const failures = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [messageOf(outcome.reason)] : []));
  if (failures.length < nics.length) return;
  const reason = failures.join('; ') || 'no NIC of this machine has a link and an address';
  throw new PlumpError('PLUMP_SYSTEM', `cannot send Wake-on-LAN packets: ${reason}`);
}

async function sendOn(nic: string, macs: readonly string[], clock: Clock): Promise<void> {
  using socket = openPacketSocket(nic, WAKE_ON_LAN);
  for (let round = 0; round < ROUNDS; round++)
    for (const mac of macs) {
      socket.broadcast(Buffer.from('ff'.repeat(6) + mac.replaceAll(':', '').repeat(16), 'hex'));
      await sleep(clock, GAP_MS);
    }
}
