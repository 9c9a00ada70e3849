// Tests the NIC service on a test LAN with invalid DHCP replies, floods and address conflicts.
import { randomBytes } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { dhcpLan, FASTER, kernelHas, leased, NO_FALLBACK, SHORT } from '../../helpers/network/dhcp-lan.ts';
import { dhcpReply } from '../../helpers/network/dhcp-reply.ts';
import { Dnsmasq } from '../../helpers/network/dnsmasq.ts';
import type { LanHost } from '../../helpers/network/lan.ts';
import { NicAgent } from '../../helpers/network/nic-agent.ts';

/** Opens a UDP socket on another host of the LAN. */
function socketOf(host: LanHost, port: number): Socket {
  return host.namespace.run(() => {
    const socket = createSocket('udp4');
    socket.bindSync({ port });
    socket.setBroadcast(true);
    return socket;
  });
}

async function sendTo(socket: Socket, port: number, bytes: Buffer, address = '10.10.0.255'): Promise<void> {
  await new Promise<void>((resolve) => {
    socket.send(bytes, port, address, () => resolve());
  });
}

/** Returns random bytes, random bytes behind a valid header, a reply for another client, or a truncated reply. */
function garbage(i: number): Buffer {
  const noise = randomBytes(1 + ((i * 7) % 700));
  if (i % 4 === 0 || noise.length < 300) return noise;
  noise.writeUInt32BE(0x63825363, 236);
  noise[0] = 2;
  const reply = dhcpReply({ xid: noise.readUInt32BE(4), mac: '02:00:00:00:00:99', type: 2 + (i % 5) });
  return i % 4 === 1 ? noise : i % 4 === 2 ? reply : reply.subarray(0, 200 + (i % 60));
}

test.serial('garbage and invalid offers from a rogue server are ignored, and the real lease is used', async (t) => {
  const { lan, server, node } = await dhcpLan();
  await using _ = lan;
  await node.plug('eth0', 0);
  const host = lan.host('liar');
  await host.plug('eth0', 0, '10.10.0.66/24');
  const rogue = socketOf(host, 67);
  let asked = 0;
  rogue.on('message', (request) => {
    asked++;
    const xid = request.readUInt32BE(4);
    const mac = request
      .subarray(28, 34)
      .toString('hex')
      .replace(/..(?!$)/g, '$&:');
    const real = { xid, mac, type: 2, server: '10.10.0.66', address: '10.10.0.77' } as const;
    const badReplies = [
      dhcpReply({ ...real, address: '0.0.0.0' }),
      dhcpReply({ ...real, address: '127.0.0.1' }),
      dhcpReply({ ...real, address: '255.255.255.255' }),
      dhcpReply({ ...real, mask: '255.0.255.0' }),
      dhcpReply({ ...real, mask: '0.0.0.0' }),
      dhcpReply({ ...real, leaseSeconds: 0 }),
      dhcpReply({ ...real, options: { 54: undefined } }),
      dhcpReply({ ...real, xid: (xid ^ 1) >>> 0 }),
      dhcpReply({ ...real, mac: '02:00:00:00:00:99' }),
      dhcpReply({ ...real, type: 5 }),
      dhcpReply({ ...real, type: 6 }),
      dhcpReply({ ...real, op: 1 }),
      dhcpReply({ ...real, cookie: 0 }),
      ...Array.from({ length: 50 }, (__, i) => garbage(i)),
    ];
    for (const reply of badReplies) void sendTo(rogue, 68, reply);
  });
  await using agent = NicAgent.start(node, { faster: FASTER, ...NO_FALLBACK });
  while (asked < 4) await once(rogue, 'message');
  t.false(agent.nics.some(({ address }) => address?.startsWith('10.')));
  await using _server = await Dnsmasq.start(server, [SHORT]);
  const [nic] = await agent.until(leased(1));
  t.is(nic?.server, '10.10.0.1');
  await kernelHas(node, 'eth0', [nic?.address]);
  rogue.close();
});

test.serial('a flood on ports 67 and 68 neither breaks a lease nor keeps a new NIC from getting one', async (t) => {
  const { lan, server, node } = await dhcpLan();
  await using _ = lan;
  await node.plug('eth0', 0);
  const host = lan.host('flooder');
  await host.plug('eth0', 0, '10.10.0.66/24');
  await using _dnsmasq = await Dnsmasq.start(server, [SHORT]);
  await using agent = NicAgent.start(node, NO_FALLBACK);
  const [before] = await agent.until(leased(1));
  const socket = socketOf(host, 67);
  const nak = (xid: number) => dhcpReply({ xid, mac: before?.mac ?? '', type: 6, address: '0.0.0.0' });
  let flooding = true;
  const flood = (async () => {
    for (let i = 0; flooding; i++) {
      await sendTo(socket, i % 8 ? 68 : 67, i % 5 ? garbage(i) : nak(i));
      if (i % 20 === 0) await wait(1);
    }
  })();
  const from = agent.events.length;
  await node.plug('eth1', 0);
  await agent.event(({ event, nic }) => event === 'nic.lease' && nic === 'eth1', from);
  flooding = false;
  await flood;
  socket.close();
  t.false(agent.events.some(({ event }) => event === 'nic.nak' || event === 'nic.lease-lost'));
  await kernelHas(node, 'eth0', [before?.address]);
});

test.serial('the address is defended against one conflicting claim, and given up after repeated claims', async (t) => {
  const { lan, server, node } = await dhcpLan();
  await using _ = lan;
  await node.plug('eth0', 0);
  await using dnsmasq = await Dnsmasq.start(server, [SHORT]);
  await using agent = NicAgent.start(node, { faster: FASTER, ...NO_FALLBACK });
  const [before] = await agent.until(leased(1));
  const squatter = lan.host('squatter');
  await squatter.plug('eth0', 0, `${before?.address}/24`);
  // Sending to an unknown neighbour causes an ARP request, which carries the squatter's own address.
  const socket = socketOf(squatter, 9);
  let next = 160;
  const claim = () => sendTo(socket, 9, Buffer.from('?'), `10.10.0.${next++}`);
  await claim();
  await dnsmasq.waitForLog(/(DHCPACK[\s\S]*){3}/);
  t.false(
    agent.events.some(({ event }) => event === 'nic.conflict'),
    'the address was defended',
  );
  const conflict = agent.event(({ event }) => event === 'nic.conflict');
  let lost = false;
  const claiming = (async () => {
    for (; !lost; await wait(100)) await claim();
  })();
  t.is((await conflict).address, before?.address);
  lost = true;
  await claiming;
  socket.close();
  await dnsmasq.waitForLog(new RegExp(`DHCPDECLINE\\(eth0\\) ${before?.address}`));
  const [after] = await agent.until((nics) => leased(1)(nics) && nics[0]?.address !== before?.address);
  await kernelHas(node, 'eth0', [after?.address]);
});
