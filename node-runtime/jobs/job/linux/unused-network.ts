// Tells whether an ended job has left anything in its network namespace that the next job could find.
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { readBytes } from '../../../system/linux/files/read-text.ts';

/** The lines of /proc/net/protocols that count a socket. Netlink sockets of the kernel are always there. */
const PROTOCOL_IN_USE = /^(?!NETLINK )\S+ +\d+ +[1-9]/m;
/** The first and the ninth number are the bytes that were received and sent. */
const NO_TRAFFIC = /^ *eth0: *0(?: +\d+){7} +0 /m;
/** The shim would take an earlier job's packets for a leftover, and let no job go on with a next command. */
const NO_LOOPBACK_TRAFFIC = /^ *lo: *0 /m;

/**
 * A job has no capabilities, so it can leave only sockets and connections. One in TIME-WAIT would keep the next job
 * from binding its port. After any packet to the outside, home's NAT may deliver answers to the job's address.
 * @param namespace the path of a namespace in which no process is left
 */
export function isNetworkUnused(namespace: string): boolean {
  using inside = openNamespace(namespace);
  const read = (name: string) => readBytes(`/proc/thread-self/net/${name}`);
  const hasNoTraffic = (devices: string) => NO_TRAFFIC.test(devices) && NO_LOOPBACK_TRAFFIC.test(devices);
  return inside.run(
    () => hasNoTraffic(read('dev')) && !PROTOCOL_IN_USE.test(read('protocols')) && / tw 0 /.test(read('sockstat')),
  );
}
