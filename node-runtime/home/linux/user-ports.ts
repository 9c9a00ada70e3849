import { readFileSync } from 'node:fs';

/** The first port every user of this machine may listen on, ip(7); those below are root's. */
export function firstUserPort(): number {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'latin1'));
  } catch {
    return 1024;
  }
}
