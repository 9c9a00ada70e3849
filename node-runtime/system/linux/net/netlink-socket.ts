// Opens netlink sockets in network namespaces.
import { dlopen } from 'node:ffi';
import { PlumpError } from '../../../common/base/errors.ts';
import type { NetworkNamespace } from './netns.ts';

const AF_NETLINK = 16;
/** SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const RAW = 3 | 0o2000000 | 0o4000;
const PROTOCOLS = { route: 0, netfilter: 12 } as const;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/** A non-blocking socket. It keeps its namespace alive until it is disposed. */
export interface NetlinkSocket extends Disposable {
  readonly fd: number;
}

/** @throws PlumpError PLUMP_SYSTEM */
export function openNetlinkSocket(namespace: NetworkNamespace, protocol: keyof typeof PROTOCOLS): NetlinkSocket {
  const fd = namespace.run(() => libc.socket(AF_NETLINK, RAW, PROTOCOLS[protocol]));
  if (fd < 0) throw new PlumpError('PLUMP_SYSTEM', `cannot open a netlink ${protocol} socket in ${namespace.path}`);
  return { fd, [Symbol.dispose]: () => void libc.close(fd) };
}
