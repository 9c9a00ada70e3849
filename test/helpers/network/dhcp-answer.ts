// Sends single DHCP messages from a host of a test LAN.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { openDeviceSocket } from '#runtime/system/linux/net/device-socket.ts';
import type { LanHost } from './lan.ts';

/** Builds a client's message that asks for a broadcast answer and has these options. */
export function dhcpMessage(mac: string, options: Readonly<Record<number, readonly number[] | undefined>>): Buffer {
  const header = Buffer.alloc(240);
  header.write(`01010600${mac.replaceAll(':', '').slice(4)}00008000`, 'hex');
  header.write(mac.replaceAll(':', ''), 28, 'hex');
  header.write('63825363', 236, 'hex');
  const encoded = Object.entries(options).flatMap(([code, value = []]) => [Number(code), value.length, ...value]);
  return Buffer.from([...header, ...encoded, 255]);
}

/** Sends the message on eth0, and returns the first answer. */
export async function dhcpAnswer(host: LanHost, message: Buffer, to = '255.255.255.255', port = 67): Promise<Buffer> {
  await using socket = createSocket('udp4');
  socket.bind({ fd: host.namespace.run(() => openDeviceSocket('eth0', 68)), exclusive: true });
  socket.send(message, port, to);
  return ((await once(socket, 'message')) as [Buffer])[0];
}
