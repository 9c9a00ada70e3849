// Tests discovery with real sockets in network namespaces.
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import test from 'ava';
import { systemClock } from '#runtime/common/base/clock.ts';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { MAX_READ } from '#runtime/network/discovery/wire/flood-guard.ts';
import { openDeviceSocket } from '#runtime/system/linux/net/device-socket.ts';
import { Lan, type LanHost } from '../../helpers/network/lan.ts';
import { member, OURS, SPEED, SsdpMember, THEIRS } from '../../helpers/network/ssdp-member.ts';
import { announcementLines, signedMessage } from '../../helpers/network/ssdp-message.ts';

/** Polls until the condition holds. If it never does, the test's timeout reports the failure. */
async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(20);
}

/** Waits for this much protocol time, in order to show that something does not happen. */
const pass = (ms: number) => sleep(ms / SPEED);

/** Sends a message `times` times to the multicast group from a host's eth0. */
async function multicast(host: LanHost, message: Buffer, times = 1): Promise<void> {
  const socket = createSocket('udp4');
  socket.bind({ fd: host.namespace.run(() => openDeviceSocket('eth0', 40_000)) });
  const send = promisify((done: (error: Error | null) => void) => socket.send(message, 1900, '239.255.255.250', done));
  // Pause between batches, because the member under test runs in this process and needs time to read.
  for (let i = 1; i <= times; i++) await (i % 50 === 0 ? Promise.all([send(), sleep(1)]) : send());
  socket.close();
}

test('members on one network see each other, with key, name and address', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await using n3 = await (await member(lan, 'n3', '10.0.0.3/24')).start();
  await until(() => [n1, n2, n3].every(({ seen }) => seen.size === 2));
  const seen = n1.seen.get('n2');
  t.is(seen?.id, n2.id);
  t.deepEqual(seen?.endpoints, [{ address: '10.0.0.2', prefix: 24, port: 7904 }]);
  t.true(
    n2.discovery.checks().every(({ ok }) => ok),
    JSON.stringify(n2.discovery.checks()),
  );
});

test('a member that starts late gets a response before the next periodic announcement', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await pass(4000);
  const before = n1.nic().sent;
  await using late = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => late.seen.size === 1 && n1.seen.size === 1);
  t.true(n1.nic().sent > before);
});

test('discovery works in both directions when another program holds the SSDP port exclusively', async (t) => {
  await using lan = await Lan.make();
  const first = await member(lan, 'n1', '10.0.0.1/24');
  // Binds the port as Docker does: exclusively, on all NICs.
  const take = `IO::Socket::INET->new(Proto => "udp", LocalPort => 1900) or die; $| = 1; print "taken"; sleep`;
  const taker = first.host.namespace.run(() => spawn('/usr/bin/perl', ['-MIO::Socket::INET', '-e', `$s = ${take}`]));
  await once(taker.stdout, 'data');
  await using n1 = await first.start();
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  t.deepEqual([...n1.seen.keys()], ['n2']);
  taker.kill('SIGKILL');
});

test('two clusters on one network do not see each other', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await using stranger = await (await member(lan, 's1', '10.0.0.3/24')).start(THEIRS);
  await until(() => n1.seen.size === 1 && n2.seen.size === 1 && n1.nic().counts.otherKey > 2);
  const keyIsRight = (member: SsdpMember) => member.discovery.checks().find(({ name }) => name === 'key')?.ok;
  // Searches with another key get no response, so the stranger hears the others only at their next announcement.
  await until(() => keyIsRight(stranger) === false);
  t.true(keyIsRight(n1));
  t.deepEqual([...n1.seen.keys()], ['n2']);
  t.is(stranger.seen.size, 0);
});

test('a member without a secret neither announces nor hears anything', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using keyless = await (await member(lan, 'n2', '10.0.0.2/24')).start('none');
  await pass(5000);
  t.is(n1.seen.size + keyless.seen.size, 0);
  t.deepEqual(n1.nic().counts.unsigned, 0);
  t.deepEqual(keyless.discovery.stats(), []);
  t.regex(keyless.discovery.checks()[0]?.text ?? '', /no cluster secret/);
});

test('a member with two NICs is seen on both networks as one, with all its addresses', async (t) => {
  await using lan = await Lan.make(2);
  await using both = await (await member(lan, 'n1', '10.0.0.1/24', '10.1.0.1/24')).start();
  await using left = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  const right = new SsdpMember(lan, 'n3');
  await right.plug('eth0', 1, '10.1.0.3/24');
  await using _right = await right.start();
  await until(() => both.seen.size === 2 && left.seen.size === 1 && right.seen.size === 1);
  const addresses = (observer: SsdpMember) => observer.seen.get('n1')?.endpoints.map(({ address }) => address);
  t.deepEqual(addresses(left), ['10.0.0.1', '10.1.0.1'], 'the source address comes first');
  t.deepEqual(addresses(right), ['10.1.0.1', '10.0.0.1']);
});

test('discovery works with two NICs on one segment', async (t) => {
  await using lan = await Lan.make();
  const n1 = new SsdpMember(lan, 'n1');
  await n1.plug('eth0', 0, '10.0.0.1/24');
  await n1.plug('eth1', 0, '10.0.0.2/24');
  await using _one = await n1.start();
  await using n2 = await (await member(lan, 'n2', '10.0.0.3/24')).start();
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  await until(() => n1.nic('eth0').counts.own + n1.nic('eth1').counts.own > 0);
  t.is(n2.seen.get('n1')?.endpoints.length, 2);
});

test('discovery follows a NIC that is added, removed and added again', async (t) => {
  await using lan = await Lan.make(2);
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const n2 = new SsdpMember(lan, 'n2');
  await n2.plug('eth0', 1, '10.1.0.2/24');
  await using _two = await n2.start();
  await pass(1000);
  t.is(n1.seen.size, 0);
  await n1.plug('eth1', 1, '10.1.0.1/24');
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  await n1.unplug('eth1');
  t.deepEqual(
    n1.discovery.stats().map(({ nic }) => nic),
    ['eth0'],
  );
  n2.seen.clear();
  await n1.plug('eth1', 1, '10.1.0.9/24');
  await until(() => n2.seen.get('n1')?.endpoints[0]?.address === '10.1.0.9');
  t.pass();
});

test('discovery recovers when a NIC is replaced without a notification', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await pass(4000);
  await n1.host.unplug('eth0');
  await n1.host.plug('eth0', 0, '10.0.0.1/24');
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  t.pass();
});

test('members fall back to broadcast when multicast is filtered, and report it', async (t) => {
  await using lan = await Lan.make();
  const n1 = await member(lan, 'n1', '10.0.0.1/24');
  const n2 = await member(lan, 'n2', '10.0.0.2/24');
  // Simulates an IGMP-snooping switch without a querier, which does not forward unknown groups.
  for (const port of ['p1', 'p2']) await lan.switch(`link set ${port} type bridge_slave mcast_flood off`);
  await using _one = await n1.start();
  await using _two = await n2.start();
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  t.true(n1.nic().broadcasting, JSON.stringify(n1.nic()));
  t.regex(n1.discovery.checks().find(({ name }) => name === 'multicast')?.text ?? '', /filtered on eth0/);
});

test('two machines with the same MAC and address are distinguished by their keys', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using twin = await member(lan, 'twin', '10.0.0.5/24');
  await using double = await member(lan, 'double', '10.0.0.5/24');
  for (const { host } of [twin, double]) await host.run('ip', ['link', 'set', 'eth0', 'address', '02:00:00:00:00:55']);
  await twin.start();
  await double.start();
  await until(() => n1.seen.has('twin') && n1.seen.has('double'));
  t.not(n1.seen.get('twin')?.id, n1.seen.get('double')?.id);
  t.not(n1.seen.get('twin')?.overlay, n1.seen.get('double')?.overlay);
  t.is(n1.nic().counts.malformed + n1.nic().counts.repeated, 0);
});

test('members on different sides of a router find each other only through a map', async (t) => {
  await using lan = await Lan.make(2);
  const router = lan.host('router');
  await router.plug('eth0', 0, '10.10.0.254/24');
  await router.plug('eth1', 1, '10.11.0.254/24');
  await router.run('sh', ['-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']);
  await using n1 = new SsdpMember(lan, 'one');
  await n1.plug('eth0', 0, '10.10.0.5/24');
  await using n2 = new SsdpMember(lan, 'two');
  await n2.plug('eth0', 1, '10.11.0.5/24');
  await n1.host.run('ip', ['route', 'add', 'default', 'via', '10.10.0.254']);
  await n2.host.run('ip', ['route', 'add', 'default', 'via', '10.11.0.254']);
  await n1.start();
  await n2.start();
  await pass(4000);
  t.is(n1.seen.size + n2.seen.size, 0);
  // Unused addresses in the map do no harm.
  n1.sought = ['10.10.0.77', '10.11.0.5', '10.12.0.1'];
  n2.sought = ['10.10.0.5'];
  await until(() => n1.seen.has('two') && n2.seen.has('one'));
  t.is(n2.seen.get('one')?.endpoints[0]?.address, '10.10.0.5');
});

test('the other members receive the byebye of a member that leaves', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => n1.seen.size === 1);
  await n2[Symbol.asyncDispose]();
  await until(() => n1.byes.length > 0);
  // The byebye may arrive twice, by multicast and by broadcast.
  t.deepEqual(new Set(n1.byes), new Set([n2.id]));
});

test('recorded messages are rejected when they are replayed from another address', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const spy = await member(lan, 'spy', '10.0.0.66/24');
  const recorded: Buffer[] = [];
  const tap = createSocket('udp4');
  tap.bind({ fd: spy.host.namespace.run(() => openDeviceSocket('eth0', 1900)) });
  tap.addMembership('239.255.255.250', '10.0.0.66');
  tap.on('message', (message) => message.includes('X-PLUMP-NAME: n2') && recorded.push(message));
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => n1.seen.size === 1 && recorded.length > 3);
  tap.close();
  n1.seen.clear();
  await n2[Symbol.asyncDispose]();
  await until(() => n1.byes.length > 0);
  n1.seen.clear();
  const before = n1.nic().counts.repeated;
  for (const message of recorded) await multicast(spy.host, message);
  await until(() => n1.nic().counts.repeated >= before + 3);
  t.is(n1.seen.size, 0);
});

test('discovery still works after 10,000 foreign announcements, garbage and source port 0', async (t) => {
  await using lan = await Lan.make();
  await using n1 = await (await member(lan, 'n1', '10.0.0.1/24')).start(OURS, systemClock());
  const foe = await member(lan, 'foe', '10.0.0.66/24');
  await foe.host.run('ip', ['route', 'add', 'default', 'dev', 'eth0']);
  await foe.host.run(process.execPath, ['-e', PORT_ZERO]);
  const strange = signedMessage(deriveKey(THEIRS, 'plumpos ssdp v1'), announcementLines());
  await multicast(
    foe.host,
    Buffer.from('M-SEARCH * HTTP/1.1\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ssdp:all\r\n\r\n'),
    10,
  );
  await multicast(foe.host, Buffer.alloc(60_000, 'NOTIFY * HTTP/1.1\r\n'));
  const begun = performance.now();
  await multicast(foe.host, strange, 10_000);
  const perSecond = 10_000 / ((performance.now() - begun) / 1000);
  await using n2 = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => n1.seen.size === 1 && n2.seen.size === 1);
  const { counts } = n1.nic();
  t.log(JSON.stringify(counts));
  t.true(counts.overBudget > counts.otherKey, 'most packets were dropped before signature verification');
  // A slow PC may not send fast enough to reach the read limit.
  t.true(counts.muted > 0 || perSecond < 2 * MAX_READ, `the socket is muted at ${perSecond} packets per second`);
  t.true(counts.unsigned >= 10 && counts.portZero > 0);
  t.is(n1.seen.size, 1);
});

/** Sends a UDP packet with source port 0, which needs a raw socket. It crashes an unprotected node-ssdp. */
const PORT_ZERO = `
const { functions: c } = require('node:ffi').dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  sendto: { arguments: ['i32', 'pointer', 'u64', 'i32', 'pointer', 'u32'], return: 'i64' } });
const text = Buffer.from('M-SEARCH * HTTP/1.1\\r\\nMAN: "ssdp:discover"\\r\\nMX: 1\\r\\nST: ssdp:all\\r\\n\\r\\n');
const udp = Buffer.alloc(8); udp.writeUInt16BE(1900, 2); udp.writeUInt16BE(8 + text.length, 4);
const to = Buffer.from([2, 0, 0, 0, 239, 255, 255, 250, 0, 0, 0, 0, 0, 0, 0, 0]);
const packet = Buffer.concat([udp, text]);
if (c.sendto(c.socket(2, 3, 17), packet, BigInt(packet.length), 0, to, 16) < 0n) throw new Error('sendto');
`;
