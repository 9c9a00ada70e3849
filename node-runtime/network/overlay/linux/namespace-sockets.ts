// Opens sockets inside the overlay's network namespace while the agent stays in the main one.
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { dlopen } from 'node:ffi';
import { type Server, Socket } from 'node:net';
import { PlumpError } from '../../../common/base/errors.ts';
import type { NetworkNamespace } from '../../../system/linux/net/netns.ts';

const AF_INET6 = 10;
/** SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const STREAM = 1 | 0o2000000 | 0o4000;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const BACKLOG = 128;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
  bind: { arguments: ['i32', 'pointer', 'u32'], return: 'i32' },
  listen: { arguments: ['i32', 'i32'], return: 'i32' },
  connect: { arguments: ['i32', 'pointer', 'u32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
  inet_pton: { arguments: ['i32', 'string', 'pointer'], return: 'i32' },
});

/** Binds a UDP socket in the namespace. Afterwards it is used like any other socket. */
export function udpInside(namespace: NetworkNamespace, address: string, port: number): UdpSocket {
  return namespace.run(() => {
    const socket = createSocket({ type: 'udp6', ipv6Only: true });
    socket.bindSync({ address, port });
    return socket;
  });
}

/** Makes `server` listen in the namespace. The socket is opened here, because Node.js would open it later, outside. */
export function listenInside(namespace: NetworkNamespace, server: Server, address: string, port: number): void {
  const fd = namespace.run(() =>
    streamSocket((socket) => {
      // Without SO_REUSEADDR, a restarted agent would have to wait for old connections in TIME_WAIT.
      const on = Buffer.from([1, 0, 0, 0]);
      const target = socketAddress(address, port);
      return (
        libc.setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, on, on.length) === 0 &&
        libc.bind(socket, target, target.length) === 0 &&
        libc.listen(socket, BACKLOG) === 0
      );
    }, `listen on [${address}]:${port}`),
  );
  server.listen({ fd });
}

/** Starts a connection in the namespace. A refused connection is reported as the socket's `error` event. */
export function connectInside(namespace: NetworkNamespace, address: string, port: number): Socket {
  const fd = namespace.run(() =>
    streamSocket((socket) => {
      const target = socketAddress(address, port);
      // A non-blocking connect returns EINPROGRESS. Its result shows at the first write.
      libc.connect(socket, target, target.length);
      return true;
    }, `connect to [${address}]:${port}`),
  );
  return new Socket({ fd, readable: true, writable: true });
}

function streamSocket(prepare: (socket: number) => boolean, what: string): number {
  const socket = libc.socket(AF_INET6, STREAM, 0);
  if (socket < 0) throw new PlumpError('PLUMP_SYSTEM', `cannot ${what} in the overlay: socket() failed`);
  if (prepare(socket)) return socket;
  libc.close(socket);
  throw new PlumpError('PLUMP_SYSTEM', `cannot ${what} in the overlay: the address or port is taken`);
}

/** Builds a `struct sockaddr_in6`. */
function socketAddress(address: string, port: number): Buffer {
  const bytes = Buffer.alloc(28);
  bytes.writeUInt16LE(AF_INET6, 0);
  bytes.writeUInt16BE(port, 2);
  if (libc.inet_pton(AF_INET6, address, bytes.subarray(8, 24)) !== 1)
    throw new PlumpError('PLUMP_SYSTEM', `'${address}' is not an IPv6 address`);
  return bytes;
}
