// Opens a UDP socket that is bound to one NIC, which Node.js cannot do by itself.
import { dlopen } from 'node:ffi';
import { PlumpError } from '../../../common/base/errors.ts';

const AF_INET = 2;
/** SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const DATAGRAM = 2 | 0o2000000 | 0o4000;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const SO_BROADCAST = 6;
const SO_BINDTODEVICE = 25;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
  bind: { arguments: ['i32', 'pointer', 'u32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/**
 * Opens a UDP socket on `port` that receives and sends on one NIC only. It may broadcast, and it shares the port with
 * other sockets.
 * @param nic is empty for a socket on all interfaces
 * @returns the descriptor, for `bind({ fd })` of node:dgram
 */
export function openDeviceSocket(nic: string, port: number): number {
  const fd = libc.socket(AF_INET, DATAGRAM, 0);
  const on = Buffer.from([1, 0, 0, 0]);
  const device = Buffer.from(`${nic}\0`);
  const any = Buffer.alloc(16);
  any.writeUInt16LE(AF_INET, 0);
  any.writeUInt16BE(port, 2);
  const ok =
    fd >= 0 &&
    libc.setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, on, on.length) === 0 &&
    libc.setsockopt(fd, SOL_SOCKET, SO_BROADCAST, on, on.length) === 0 &&
    libc.setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, device.length) === 0 &&
    libc.bind(fd, any, any.length) === 0;
  if (ok) return fd;
  if (fd >= 0) libc.close(fd);
  throw new PlumpError('PLUMP_SYSTEM', `cannot open UDP port ${port} on ${nic || 'this machine'}`, {
    hint: 'the NIC has gone, or the agent is not root',
  });
}
