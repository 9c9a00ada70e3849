// Tests how the overlay sets up, reuses and removes its interface and peers.
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { overlayAddress, overlayPrefix } from '#runtime/common/model/net/overlay-address.ts';
import type { Overlay } from '#runtime/network/overlay/overlay.ts';
import { bench, nic, peer, SECRET } from '../../../helpers/network/overlay-bench.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const PREFIX = overlayPrefix(SECRET);

test('the filter is installed first, then plump0 is created, moved, addressed and brought up', async (t) => {
  const { linux, start, directory } = bench(t);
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
  t.is(statSync(path.join(directory, 'wireguard.key')).mode & 0o777, 0o600);
  t.regex(
    linux.inputs.join('\n'),
    new RegExp(`policy drop;[^]*ip6 saddr ${PREFIX}::/64 udp dport { 7901, 7903 } accept`),
  );
  const key = readFileSync(path.join(directory, 'wireguard.key'), 'utf8').trim();
  t.false(
    linux.commands.some((command) => command.includes(key)),
    'no key in arguments',
  );
});

test('the overlay uses jumbo frames only while all NICs do, and never less than a standard frame', async (t) => {
  const setup = bench(t);
  const { linux } = setup;
  linux.mtus.set('eth0', 9000).set('eth1', 1400);
  await setup.start();
  t.regex(linux.inputs.join(''), /^link set plump0 mtu 8920$/m);
  for (const others of [[], [nic('eth1', '10.1.0.1')], []]) {
    setup.nics = [nic('eth0', '10.0.0.1'), ...others];
    setup.nicsChanged();
    await setup.settle();
  }
  t.deepEqual(
    linux.commands.filter((command) => command.includes('mtu')),
    ['ip link set plump0 mtu 1420', 'ip link set plump0 mtu 8920'],
  );
});

test('a port in use is skipped, and the actual port is announced', async (t) => {
  const { linux, start } = bench(t);
  linux.taken.add(7904).add(7905);
  t.is((await start()).self.port, 7906);
});

test('a restarted agent keeps its identity, interface and peers', async (t) => {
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
  t.deepEqual([...linux.peers.keys()], [friend.id], 'the inherited peer is kept at first');
  const other = peer('10.0.0.3');
  second.setPeers([other]);
  await settle();
  t.is(linux.peers.size, 2);
  await settle(60_000);
  await settle(60_000);
  t.deepEqual([...linux.peers.keys()], [other.id], 'an inherited peer that never returns is removed');
});

test('a new secret in the same boot gives the interface a new address', async (t) => {
  const { linux, start } = bench(t);
  const first = await start();
  const second = await start(Buffer.alloc(32, 2));
  t.is(second.self.id, first.self.id);
  t.not(second.self.overlay, first.self.overlay);
  t.is(linux.device?.address, `${second.self.overlay}/64`);
});

test('a member without WireGuard or without a secret reports the problem and stays alone', async (t) => {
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

test('the overlay works without a packet filter, and the check reports it', async (t) => {
  const { linux, start } = bench(t);
  linux.hasFilter = false;
  const overlay = await start();
  t.is(overlay.problem, undefined);
  t.regex(overlay.checks()[0]?.text ?? '', /without packet filter/);
});

test('peers are added and removed, and each may use only its own address', async (t) => {
  const { linux, start, settle } = bench(t);
  const overlay = await start();
  const [first, second] = [peer('10.0.0.2'), peer('10.0.0.3')];
  overlay.setPeers([first, second]);
  await settle();
  t.is(linux.peers.get(first.id)?.endpoint, '10.0.0.2:7904');
  t.is(linux.peers.get(second.id)?.allowed, `${second.overlay}/128`);
  t.is(linux.peers.get(first.id)?.psk, linux.peers.get(second.id)?.psk);
  overlay.setPeers([second]);
  await settle();
  t.deepEqual([...linux.peers.keys()], [second.id]);
});

test('a peer with a foreign address or a key that injects configuration lines is ignored', async (t) => {
  const { linux, start, settle } = bench(t);
  const overlay = await start();
  const [honest, victim] = [peer('10.0.0.2'), peer('10.0.0.3')];
  const thief = { ...peer('10.0.0.4'), overlay: victim.overlay };
  const id = 'x\nAllowedIPs = ::/0';
  const injector = { ...peer('10.0.0.5'), id, overlay: overlayAddress(PREFIX, id) };
  overlay.setPeers([thief, honest, injector]);
  await settle();
  t.deepEqual([...linux.peers.keys()], [honest.id]);
});

test('disposing of the overlay removes the interface, the namespace and the key', async (t) => {
  const { linux, start, directory } = bench(t);
  const overlay = await start();
  await overlay[Symbol.asyncDispose]();
  t.is(linux.device, undefined);
  t.is(linux.commands.at(-1), 'remove /run/netns/plumpos');
  t.throws(() => statSync(path.join(directory, 'wireguard.key')));
});
