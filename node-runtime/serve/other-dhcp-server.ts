// Finds out whether a network already has a DHCP server that hands out addresses.
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { setTimeout as wait } from 'node:timers/promises';
import { openDeviceSocket } from '../linux/device-socket.ts';
import type { LanInterface } from '../linux/lan-interfaces.ts';
import { encodeRequest } from '../nic/wire/codec.ts';

const CLIENT_PORT = 68;
const SERVER_PORT = 67;
/** A server may ping an address for three seconds before it offers it. */
const PROBE_SECONDS = 5;

/** Sends DHCPDISCOVER, and returns the address of the first server that makes an offer. It never accepts one. */
export async function otherDhcpServer({ name, mac }: LanInterface, signal: AbortSignal): Promise<string | undefined> {
  await using socket = createSocket('udp4');
  socket.bind({ fd: openDeviceSocket(name, CLIENT_PORT) });
  const xid = randomInt(2 ** 32);
  const offer = Promise.withResolvers<string>();
  socket.on('message', (bytes, { address }) => {
    // A proxy server answers with the address 0.0.0.0.
    if (bytes.length >= 20 && bytes.readUInt32BE(4) === xid && bytes.readUInt32BE(16) !== 0) offer.resolve(address);
  });
  for (let secs = 0; secs < PROBE_SECONDS; secs++) {
    socket.send(encodeRequest({ kind: 'discover', xid, secs, mac }), SERVER_PORT, '255.255.255.255', () => {});
    const server = await Promise.race([offer.promise, wait(1000, undefined, { signal })]);
    if (server !== undefined) return server;
  }
  return undefined;
}
