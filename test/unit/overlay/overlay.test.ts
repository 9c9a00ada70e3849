import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { overlayAddress, overlayPrefix } from '#runtime/model/overlay-address.ts';
import type { Overlay } from '#runtime/overlay/overlay.ts';
import { bench, nic, peer, SECRET } from '../../helpers/overlay-bench.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

const PREFIX = overlayPrefix(SECRET);

test('plump0 is made in the main namespace, moved, given its address, filtered, and only then up', async (t) => {
  const { linux, start, folder } = bench(t);
  const overlay = await start();
  const steps = linux.commands.filter((command) => !/show|del|-t list/.test(command));
  t.deepEqual(steps, [
    'nft -f /proc/self/fd/0',
    'ip link add plump0 type wireguard',
    'wg set plump0 private-key /proc/self/fd/0',
    'ip link set plump0 netns /run/netns/plumpos',
    'write 0 /proc/sys/net/ipv6/conf/plump0/disable_ipv6',
    'write 0 /proc/sys/net/ipv6/conf/lo/disable_ipv6',
    'ip -batch -',
    'wg set plump0 listen-port 7904',
    'ip link set plump0 up',
  ]);
  t.is(linux.device?.address, `${overlay.self.overlay}/64`);
  t.is(linux.device?.key, overlay.self.id);
  t.is(overlay.self.port, 7904);
  t.is(statSync(path.join(folder, 'wireguard.key')).mode & 0o777, 0o600);
  t.regex(
    linux.inputs.join('\n'),
    new RegExp(`policy drop;[^]*ip6 saddr ${PREFIX}::/64 udp dport { 7901, 7903 } accept`),
  );
  const key = readFileSync(path.join(folder, 'wireguard.key'), 'utf8').trim();
  t.false(
    linux.commands.some((command) => command.includes(key)),
    'no key in arguments',
  );
});

test('the overlay has jumbo frames while all cards in use have them, and never less than fits an ordinary frame', async (t) => {
  const room = bench(t);
  const { linux } = room;
  linux.mtus.set('eth0', 9000).set('eth1', 1400);
  await room.start();
  t.regex(linux.inputs.join(''), /^link set plump0 mtu 8920$/m);
  for (const others of [[], [nic('eth1', '10.1.0.1')], []]) {
    room.nics = [nic('eth0', '10.0.0.1'), ...others];
    room.nicsChanged();
    await room.settle();
  }
  t.deepEqual(
    linux.commands.filter((command) => command.includes('mtu')),
    ['ip link set plump0 mtu 1420', 'ip link set plump0 mtu 8920'],
  );
});

test('a taken port is skipped, and the one got is announced', async (t) => {
  const { linux, start } = bench(t);
  linux.taken.add(7904).add(7905);
  t.is((await start()).self.port, 7906);
});

test('an agent started again is the same member, and its peers notice nothing', async (t) => {
  const { linux, start, settle } = bench(t);
  const dead = new VirtualClock();
  const first = await start(SECRET, dead);
  const friend = peer('10.0.0.2');
  linux.peers.set(friend.id, { endpoint: '10.0.0.2:7904', psk: 'x', allowed: friend.overlay });
  linux.commands.length = 0;
  const second = await start();
  t.deepEqual(second.self, first.self);
  t.false(linux.commands.some((command) => /link (add|del)/.test(command)));
  await settle();
  t.deepEqual([...linux.peers.keys()], [friend.id], 'still there while the new agent knows nobody');
  const other = peer('10.0.0.3');
  second.setPeers([other]);
  await settle();
  t.is(linux.peers.size, 2);
  await settle(60_000);
  await settle(60_000);
  t.deepEqual([...linux.peers.keys()], [other.id], 'one that never came back is cut off in the end');
});

test('another secret on the same boot means another interface', async (t) => {
  const { linux, start } = bench(t);
  const first = await start();
  const second = await start(Buffer.alloc(32, 2));
  t.is(second.self.id, first.self.id);
  t.not(second.self.overlay, first.self.overlay);
  t.is(linux.device?.address, `${second.self.overlay}/64`);
});

test('without WireGuard in the kernel, or without a secret, the member says so and stays alone', async (t) => {
  const { linux, start } = bench(t);
  linux.hasWireGuard = false;
  const alone = await start();
  t.regex(alone.problem ?? '', /this kernel has no WireGuard/);
  t.is(alone.self.port, 0);
  t.deepEqual(
    alone.checks().map(({ name, ok }) => [name, ok]),
    [['wireguard', false]],
  );
  alone.setPeers([peer('10.0.0.2')]);
  t.throws(() => alone.udpSocket(7901), { message: /no overlay on this member/ });
  const { start: keyless } = bench(t);
  t.regex((await startKeyless(keyless)).problem ?? '', /no cluster secret/);
});

const startKeyless = (start: (secret?: Uint8Array) => Promise<Overlay>) =>
  (start as (secret: unknown) => Promise<Overlay>)(null);

test('without a packet filter the overlay works and says so', async (t) => {
  const { linux, start } = bench(t);
  linux.hasFilter = false;
  const overlay = await start();
  t.is(overlay.problem, undefined);
  t.regex(overlay.checks()[0]?.text ?? '', /without packet filter/);
});

test('peers come and go; each may use its own address only', async (t) => {
  const { linux, start, settle } = bench(t);
  const overlay = await start();
  const [one, two] = [peer('10.0.0.2'), peer('10.0.0.3')];
  overlay.setPeers([one, two]);
  await settle();
  t.is(linux.peers.get(one.id)?.endpoint, '10.0.0.2:7904');
  t.is(linux.peers.get(two.id)?.allowed, `${two.overlay}/128`);
  t.is(linux.peers.get(one.id)?.psk, linux.peers.get(two.id)?.psk);
  overlay.setPeers([two]);
  await settle();
  t.deepEqual([...linux.peers.keys()], [two.id]);
});

test('a peer that claims an address which is not its own, or writes lines of its own, is left out', async (t) => {
  const { linux, start, settle } = bench(t);
  const overlay = await start();
  const [honest, victim] = [peer('10.0.0.2'), peer('10.0.0.3')];
  const thief = { ...peer('10.0.0.4'), overlay: victim.overlay };
  const id = 'x\nAllowedIPs = ::/0';
  const scribe = { ...peer('10.0.0.5'), id, overlay: overlayAddress(PREFIX, id) };
  overlay.setPeers([thief, honest, scribe]);
  await settle();
  t.deepEqual([...linux.peers.keys()], [honest.id]);
});

test('nothing is left when it is closed', async (t) => {
  const { linux, start, folder } = bench(t);
  const overlay = await start();
  await overlay[Symbol.asyncDispose]();
  t.is(linux.device, undefined);
  t.is(linux.commands.at(-1), 'remove /run/netns/plumpos');
  t.throws(() => statSync(path.join(folder, 'wireguard.key')));
});
