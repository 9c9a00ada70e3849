// Reads which ports are reserved for root on this machine.
import { readFileSync } from 'node:fs';

/** The lowest port on which an unprivileged user may listen. See ip(7). */
export function firstUserPort(): number {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'latin1'));
  } catch {
    return 1024;
  }
}
