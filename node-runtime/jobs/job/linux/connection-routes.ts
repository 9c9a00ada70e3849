// Lets the TCP connections of a captured process keep their addresses inside its job.
import { writeFileSync } from 'node:fs';
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { connectionsOf, type JobSpec } from '../../../common/model/job/job-spec.ts';
import { addAddressRule, deleteAddressRule, RT_TABLE_LOCAL, RT_TABLE_MAIN, setLocalRoute } from '../wire/rtnetlink.ts';
import { RouteSocket } from './route-socket.ts';

const LOOPBACK_INDEX = 1;
/** The kernel's own rule for local addresses comes first, and is replaced by one after ours. */
const PRIORITY = { kernel: 0, inside: 1, outward: 2, local: 3 } as const;

/**
 * Both ends of such a connection are in the job, so both addresses become local there. Only packets from one of them stay
 * inside. A new connection comes from the job's own address, and still reaches the real machine.
 */
export function routeConnections(namespaceFile: string, spec: Pick<JobSpec, 'extras' | 'network'>): void {
  const all = connectionsOf(spec).flatMap((connection) => connection.match(/\d+\.\d+\.\d+\.\d+/g) ?? []);
  const addresses = new Set(all.filter((address) => !address.startsWith('127.')));
  if (addresses.size === 0 || spec.network === 'host') return;
  using inside = openNamespace(namespaceFile);
  using socket = new RouteSocket(inside);
  // Answers from the real machine have a source address that is local here.
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/conf/eth0/accept_local', '1'));
  for (const address of addresses) {
    socket.send(setLocalRoute(LOOPBACK_INDEX, address));
    socket.send(addAddressRule(PRIORITY.inside, RT_TABLE_LOCAL, { from: address }), 'EEXIST');
    socket.send(addAddressRule(PRIORITY.outward, RT_TABLE_MAIN, { to: address }), 'EEXIST');
  }
  socket.send(addAddressRule(PRIORITY.local, RT_TABLE_LOCAL, {}), 'EEXIST');
  socket.send(deleteAddressRule(PRIORITY.kernel, RT_TABLE_LOCAL), 'ENOENT');
}
