// Waits for pending ARP resolution on a NIC.
import { readFileSync } from 'node:fs';
import type { Clock } from '../../../common/base/clock.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';

const POLL_INTERVAL_MS = 20;
/** The kernel sends three ARP requests, one second apart. */
const TIMEOUT_MS = 2000;

/**
 * Waits until the NIC has no unresolved neighbour, or until the timeout. The kernel queues outgoing packets during
 * resolution, and drops them if the NIC loses its address first.
 */
export async function untilResolved(nic: string, clock: Clock): Promise<void> {
  await pollUntil(() => !hasPendingNeighbour(nic), { clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: TIMEOUT_MS });
}

/**
 * The columns of /proc/net/arp are address, type, flags (0x2 complete, 0x0 pending), hardware address, mask and device
 * (proc_net(5)).
 */
function hasPendingNeighbour(nic: string): boolean {
  const lines = readFileSync('/proc/net/arp', 'latin1').split('\n');
  return lines.some((line) => {
    const [, , flags, , , device] = line.trim().split(/\s+/);
    return device === nic && flags === '0x0';
  });
}
