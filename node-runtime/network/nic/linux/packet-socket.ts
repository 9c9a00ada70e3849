// AF_PACKET sockets through libc. ARP and DHCP need them while a NIC has no address.
import { dlopen } from 'node:ffi';
import { readFileSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { filterSocket, type Instruction } from '../../../system/linux/net/socket-filter.ts';

const AF_PACKET = 17;
/** SOCK_DGRAM (the kernel builds the Ethernet header) | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const COOKED = 2 | 0o2000000 | 0o4000;
const MAX_FRAME_BYTES = 2048;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  bind: { arguments: ['i32', 'pointer', 'u32'], return: 'i32' },
  sendto: { arguments: ['i32', 'pointer', 'u64', 'i32', 'pointer', 'u32'], return: 'i64' },
  recv: { arguments: ['i32', 'pointer', 'u64', 'i32'], return: 'i64' },
  close: { arguments: ['i32'], return: 'i32' },
});

/** Sends and receives frames of one EtherType on one NIC. */
export interface PacketSocket extends Disposable {
  broadcast(payload: Buffer): void;
  /** Returns the payload of the next queued frame, or undefined if there is none. */
  receive(): Buffer | undefined;
}

/**
 * Opens an AF_PACKET socket (packet(7)).
 * @param etherType 0 for a socket that only sends IPv4
 * @param filter selects the packets to receive; without it, all are received
 * @throws PlumpError PLUMP_SYSTEM
 */
export function openPacketSocket(nic: string, etherType: number, filter?: readonly Instruction[]): PacketSocket {
  const index = indexOf(nic);
  const protocol = ((etherType & 0xff) << 8) | (etherType >> 8);
  const fd = libc.socket(AF_PACKET, COOKED, protocol);
  const broadcastAddress = linkAddress(index, etherType === 0 ? 0x0800 : etherType);
  if (fd < 0 || libc.bind(fd, linkAddress(index, etherType), 20) !== 0) {
    if (fd >= 0) libc.close(fd);
    throw new PlumpError('PLUMP_SYSTEM', `cannot open a packet socket on ${nic}`, {
      hint: 'the agent must run as root',
    });
  }
  if (filter) filterSocket(fd, filter);
  return {
    broadcast(payload) {
      const sent = Number(
        libc.sendto(fd, payload, BigInt(payload.length), 0, broadcastAddress, broadcastAddress.length),
      );
      if (sent !== payload.length)
        throw new PlumpError('PLUMP_SYSTEM', `cannot send a packet of ${payload.length} bytes on ${nic}`);
    },
    receive() {
      const buffer = Buffer.alloc(MAX_FRAME_BYTES);
      const length = Number(libc.recv(fd, buffer, BigInt(MAX_FRAME_BYTES), 0));
      return length > 0 ? buffer.subarray(0, length) : undefined;
    },
    [Symbol.dispose]: () => void libc.close(fd),
  };
}

function indexOf(nic: string): number {
  try {
    return Number(readFileSync(`/sys/class/net/${nic}/ifindex`, 'latin1'));
  } catch (cause) {
    throw new PlumpError('PLUMP_SYSTEM', `cannot open a packet socket: there is no NIC ${nic}`, { cause });
  }
}

/** Builds a `struct sockaddr_ll` with the broadcast address. */
function linkAddress(index: number, etherType: number): Buffer {
  const bytes = Buffer.alloc(20);
  bytes.writeUInt16LE(AF_PACKET, 0);
  bytes.writeUInt16BE(etherType, 2);
  bytes.writeInt32LE(index, 4);
  bytes[11] = 6;
  bytes.fill(0xff, 12, 18);
  return bytes;
}
