// Checks with ARP probes whether another machine uses an address.
import type { Clock } from '../../common/base/clock.ts';
import { ARP, arpConflict, arpProbe } from './wire/arp.ts';
import { openPacketSocket, type PacketSocket } from './linux/packet-socket.ts';
import { pollUntil } from '../../common/base/poll-until.ts';

const PROBES = 3;
/** RFC 5227 waits seconds between probes to suit the slowest networks. A wired LAN answers in milliseconds. */
const PROBE_INTERVAL_MS = 200;
const POLL_INTERVAL_MS = 40;
/** The maximum number of ARP packets read per poll, so that a flood cannot stall the agent. */
const MAX_READ = 500;

/**
 * Probes the LAN for an address (RFC 2131 §3.1 step 5, RFC 5227 §2.1). Takes 0.6 s when the address is free.
 * @throws PlumpError PLUMP_SYSTEM if the NIC has disappeared
 */
export async function addressInUse(nic: string, mac: string, address: string, clock: Clock): Promise<boolean> {
  using socket = openPacketSocket(nic, ARP);
  for (let probe = 0; probe < PROBES; probe++) {
    socket.broadcast(arpProbe(mac, address));
    const polling = { clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: PROBE_INTERVAL_MS };
    if (await pollUntil(() => isClaimed(socket, mac, address), polling)) return true;
  }
  return false;
}

function isClaimed(socket: PacketSocket, mac: string, address: string): boolean {
  for (let read = 0; read < MAX_READ; read++) {
    const packet = socket.receive();
    if (!packet) return false;
    if (arpConflict(packet, mac, address)) return true;
  }
  return false;
}
