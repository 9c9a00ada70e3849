import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import test from 'ava';
import { systemClock } from '#runtime/base/clock.ts';
import { deriveKey } from '#runtime/model/derive-key.ts';
import { MAX_READ } from '#runtime/discovery/wire/nic-ssdp.ts';
import { openDeviceSocket } from '#runtime/linux/device-socket.ts';
import { Lan, type LanHost } from '../helpers/lan.ts';
import { member, OURS, SPEED, SsdpMember, THEIRS } from '../helpers/ssdp-member.ts';
import { announcementLines, signedMessage } from '../helpers/ssdp-message.ts';

/** Waits until something holds; the test's own time limit says that it does not. */
async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(20);
}

/** Lets so much of the protocol's time pass, for what must not happen. */
const pass = (ms: number) => sleep(ms / SPEED);

/** Sends a message to the group from a machine's eth0, as often as told. */
async function shout(host: LanHost, message: Buffer, times = 1): Promise<void> {
  const socket = createSocket('udp4');
  socket.bind({ fd: host.namespace.run(() => openDeviceSocket('eth0', 40_000)) });
  const send = promisify((done: (error: Error | null) => void) => socket.send(message, 1900, '239.255.255.250', done));
  // In portions: the member under test is in this process and must come to read them.
  for (let i = 1; i <= times; i++) await (i % 50 === 0 ? Promise.all([send(), sleep(1)]) : send());
  socket.close();
}

test('members on one network see each other, with key, name and address', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await using three = await (await member(lan, 'n3', '10.0.0.3/24')).start();
  await until(() => [one, two, three].every(({ seen }) => seen.size === 2));
  const seen = one.seen.get('n2');
  t.is(seen?.id, two.id);
  t.deepEqual(seen?.endpoints, [{ address: '10.0.0.2', prefix: 24, port: 7904 }]);
  t.true(
    two.discovery.checks().every(({ ok }) => ok),
    JSON.stringify(two.discovery.checks()),
  );
});

test('one that starts late is answered at once, without waiting for the next announcement', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await pass(4000);
  const before = one.nic().sent;
  await using late = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => late.seen.size === 1 && one.seen.size === 1);
  t.true(one.nic().sent > before);
});

test('a member is found, and finds others, where another program has the port of SSDP to itself', async (t) => {
  await using lan = await Lan.make();
  const first = await member(lan, 'n1', '10.0.0.1/24');
  // As Docker binds it: nobody else may have it, on whatever card.
  const take = `IO::Socket::INET->new(Proto => "udp", LocalPort => 1900) or die; $| = 1; print "taken"; sleep`;
  const taker = first.host.namespace.run(() => spawn('/usr/bin/perl', ['-MIO::Socket::INET', '-e', `$s = ${take}`]));
  await once(taker.stdout, 'data');
  await using one = await first.start();
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  t.deepEqual([...one.seen.keys()], ['n2']);
  taker.kill('SIGKILL');
});

test('two clusters on one network do not see each other', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await using stranger = await (await member(lan, 's1', '10.0.0.3/24')).start(THEIRS);
  await until(() => one.seen.size === 1 && two.seen.size === 1 && one.nic().counts.otherKey > 2);
  const keyIsRight = (member: SsdpMember) => member.discovery.checks().find(({ name }) => name === 'key')?.ok;
  // Nobody answers who asks with another key: the stranger hears the others only when they next announce themselves.
  await until(() => keyIsRight(stranger) === false);
  t.true(keyIsRight(one));
  t.deepEqual([...one.seen.keys()], ['n2']);
  t.is(stranger.seen.size, 0);
});

test('without a secret nothing is announced and nobody is heard', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using keyless = await (await member(lan, 'n2', '10.0.0.2/24')).start('none');
  await pass(5000);
  t.is(one.seen.size + keyless.seen.size, 0);
  t.deepEqual(one.nic().counts.unsigned, 0);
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
  const addresses = (one: SsdpMember) => one.seen.get('n1')?.endpoints.map(({ address }) => address);
  t.deepEqual(addresses(left), ['10.0.0.1', '10.1.0.1'], 'the address it was heard from is the first');
  t.deepEqual(addresses(right), ['10.1.0.1', '10.0.0.1']);
});

test('two NICs on one segment do no harm', async (t) => {
  await using lan = await Lan.make();
  const one = new SsdpMember(lan, 'n1');
  await one.plug('eth0', 0, '10.0.0.1/24');
  await one.plug('eth1', 0, '10.0.0.2/24');
  await using _one = await one.start();
  await using two = await (await member(lan, 'n2', '10.0.0.3/24')).start();
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  await until(() => one.nic('eth0').counts.own + one.nic('eth1').counts.own > 0);
  t.is(two.seen.get('n1')?.endpoints.length, 2);
});

test('a NIC that comes is announced; one that goes is forgotten and may come back', async (t) => {
  await using lan = await Lan.make(2);
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const two = new SsdpMember(lan, 'n2');
  await two.plug('eth0', 1, '10.1.0.2/24');
  await using _two = await two.start();
  await pass(1000);
  t.is(one.seen.size, 0);
  await one.plug('eth1', 1, '10.1.0.1/24');
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  await one.unplug('eth1');
  t.deepEqual(
    one.discovery.stats().map(({ nic }) => nic),
    ['eth0'],
  );
  two.seen.clear();
  await one.plug('eth1', 1, '10.1.0.9/24');
  await until(() => two.seen.get('n1')?.endpoints[0]?.address === '10.1.0.9');
  t.pass();
});

test('a NIC that is replaced without anybody telling is found again', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await pass(4000);
  await one.host.unplug('eth0');
  await one.host.plug('eth0', 0, '10.0.0.1/24');
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  t.pass();
});

test('where multicast is filtered, members find each other by broadcast and say so', async (t) => {
  await using lan = await Lan.make();
  const one = await member(lan, 'n1', '10.0.0.1/24');
  const two = await member(lan, 'n2', '10.0.0.2/24');
  // As a switch that listens to IGMP but hears nobody ask: groups it does not know are not passed on.
  for (const port of ['p1', 'p2']) await lan.switch(`link set ${port} type bridge_slave mcast_flood off`);
  await using _one = await one.start();
  await using _two = await two.start();
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  t.true(one.nic().broadcasting, JSON.stringify(one.nic()));
  t.regex(one.discovery.checks().find(({ name }) => name === 'multicast')?.text ?? '', /filtered on eth0/);
});

test('two machines with one MAC and one address are told apart by their keys, and harm nobody', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  await using twin = await member(lan, 'twin', '10.0.0.5/24');
  await using double = await member(lan, 'double', '10.0.0.5/24');
  for (const { host } of [twin, double]) await host.run('ip', ['link', 'set', 'eth0', 'address', '02:00:00:00:00:55']);
  await twin.start();
  await double.start();
  await until(() => one.seen.has('twin') && one.seen.has('double'));
  t.not(one.seen.get('twin')?.id, one.seen.get('double')?.id);
  t.not(one.seen.get('twin')?.overlay, one.seen.get('double')?.overlay);
  t.is(one.nic().counts.malformed + one.nic().counts.repeated, 0);
});

test('members that a router separates find each other by a map, and only by it', async (t) => {
  await using lan = await Lan.make(2);
  const router = lan.host('router');
  await router.plug('eth0', 0, '10.10.0.254/24');
  await router.plug('eth1', 1, '10.11.0.254/24');
  await router.run('sh', ['-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']);
  await using one = new SsdpMember(lan, 'one');
  await one.plug('eth0', 0, '10.10.0.5/24');
  await using two = new SsdpMember(lan, 'two');
  await two.plug('eth0', 1, '10.11.0.5/24');
  await one.host.run('ip', ['route', 'add', 'default', 'via', '10.10.0.254']);
  await two.host.run('ip', ['route', 'add', 'default', 'via', '10.11.0.254']);
  await one.start();
  await two.start();
  await pass(4000);
  t.is(one.seen.size + two.seen.size, 0);
  // An address where nobody is harms nothing.
  one.sought = ['10.10.0.77', '10.11.0.5', '10.12.0.1'];
  two.sought = ['10.10.0.5'];
  await until(() => one.seen.has('two') && two.seen.has('one'));
  t.is(two.seen.get('one')?.endpoints[0]?.address, '10.10.0.5');
});

test('a member that leaves says so, and the word arrives', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => one.seen.size === 1);
  await two[Symbol.asyncDispose]();
  await until(() => one.byes.length > 0);
  // The word may come by both ways, multicast and broadcast.
  t.deepEqual(new Set(one.byes), new Set([two.id]));
});

test('what was recorded is not believed again, from whatever address it is played', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start();
  const spy = await member(lan, 'spy', '10.0.0.66/24');
  const recorded: Buffer[] = [];
  const tap = createSocket('udp4');
  tap.bind({ fd: spy.host.namespace.run(() => openDeviceSocket('eth0', 1900)) });
  tap.addMembership('239.255.255.250', '10.0.0.66');
  tap.on('message', (message) => message.includes('X-PLUMP-NAME: n2') && recorded.push(message));
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => one.seen.size === 1 && recorded.length > 3);
  tap.close();
  one.seen.clear();
  await two[Symbol.asyncDispose]();
  await until(() => one.byes.length > 0);
  one.seen.clear();
  const before = one.nic().counts.repeated;
  for (const message of recorded) await shout(spy.host, message);
  await until(() => one.nic().counts.repeated >= before + 3);
  t.is(one.seen.size, 0);
});

test('10 000 announcements at once, garbage and port 0: the member lives, believes none, and hears its own', async (t) => {
  await using lan = await Lan.make();
  await using one = await (await member(lan, 'n1', '10.0.0.1/24')).start(OURS, systemClock());
  const foe = await member(lan, 'foe', '10.0.0.66/24');
  await foe.host.run('ip', ['route', 'add', 'default', 'dev', 'eth0']);
  await foe.host.run(process.execPath, ['-e', PORT_ZERO]);
  const strange = signedMessage(deriveKey(THEIRS, 'plumpos ssdp v1'), announcementLines());
  await shout(
    foe.host,
    Buffer.from('M-SEARCH * HTTP/1.1\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ssdp:all\r\n\r\n'),
    10,
  );
  await shout(foe.host, Buffer.alloc(60_000, 'NOTIFY * HTTP/1.1\r\n'));
  const begun = performance.now();
  await shout(foe.host, strange, 10_000);
  const perSecond = 10_000 / ((performance.now() - begun) / 1000);
  await using two = await (await member(lan, 'n2', '10.0.0.2/24')).start();
  await until(() => one.seen.size === 1 && two.seen.size === 1);
  const { counts } = one.nic();
  t.log(JSON.stringify(counts));
  t.true(counts.overBudget > counts.otherKey, 'most of what was read was dropped before the signature was computed');
  // A slow PC does not get to shout faster than is read.
  t.true(counts.muted > 0 || perSecond < 2 * MAX_READ, `and much was not even read, of ${perSecond} a second`);
  t.true(counts.unsigned >= 10 && counts.portZero > 0);
  t.is(one.seen.size, 1);
});

/** A UDP packet with source port 0, which sockets do not send: by a raw one. Kills an unprotected node-ssdp. */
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
