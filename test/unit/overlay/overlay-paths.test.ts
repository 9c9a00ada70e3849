import test from 'ava';
import { bench, nic, peer } from '../../helpers/overlay-bench.ts';

test('after two missed probes the other NIC is used, and after a while the better one again', async (t) => {
  const room = bench(t);
  room.nics = [nic('eth0', '10.0.0.1'), nic('eth1', '10.1.0.1')];
  const overlay = await room.start();
  const friend = peer('10.0.0.2', '10.1.0.2');
  overlay.setPeers([friend]);
  await room.settle();
  const endpoint = () => room.linux.peers.get(friend.id)?.endpoint;
  t.is(endpoint(), '10.0.0.2:7904');
  await room.settle(2000);
  overlay.peerHealth(friend.id, false);
  await room.settle();
  t.is(endpoint(), '10.0.0.2:7904');
  overlay.peerHealth(friend.id, false);
  await room.settle();
  t.is(endpoint(), '10.1.0.2:7904');
  for (let i = 0; i < 40; i++) {
    overlay.peerHealth(friend.id, true);
    await room.settle(1000);
  }
  t.is(endpoint(), '10.0.0.2:7904');
});

test('when a cable fails, the NIC that is left is found in three seconds, and again when that one fails', async (t) => {
  const room = bench(t);
  const networks = [0, 1, 2];
  room.nics = networks.map((network) => nic(`eth${network}`, `10.${network}.0.1`));
  const overlay = await room.start();
  const friend = peer(...networks.map((network) => `10.${network}.0.2`));
  const endpoint = () => room.linux.peers.get(friend.id)?.endpoint ?? '';
  let works = '10.0.0.2:7904';
  overlay.onNewWay((id) => {
    if (endpoint() === works) room.linux.received.set(id, (room.linux.received.get(id) ?? 0) + 32);
  });
  overlay.setPeers([friend]);
  await room.settle();
  await room.settle(2000);
  overlay.peerHealth(friend.id, true);
  for (const left of ['10.2.0.2:7904', '10.0.0.2:7904', '10.1.0.2:7904']) {
    works = left;
    for (let i = 0; i < 2; i++) overlay.peerHealth(friend.id, false);
    for (let i = 0; i < 31; i++) await room.settle(100);
    t.is(endpoint(), works);
    await room.settle(1000);
    overlay.peerHealth(friend.id, true);
    await room.settle(1000);
    t.is(endpoint(), works, 'it stays');
  }
});

test('a new NIC on the segment of a peer is used', async (t) => {
  const room = bench(t);
  const overlay = await room.start();
  overlay.onNewWay((id) => room.linux.received.set(id, 1));
  const friend = peer('10.9.0.2', '10.1.0.2');
  overlay.setPeers([friend]);
  await room.settle();
  t.is(room.linux.peers.get(friend.id)?.endpoint, '10.9.0.2:7904');
  overlay.peerHealth(friend.id, true);
  room.nics = [...room.nics, nic('eth1', '10.1.0.1')];
  room.nicsChanged();
  await room.settle(60_000);
  await room.settle(60_000);
  t.is(room.linux.peers.get(friend.id)?.endpoint, '10.1.0.2:7904');
});

test('a network that looks the same at two members does not keep them apart', async (t) => {
  for (const theirs of ['10.0.2.15', '10.0.2.16']) {
    const room = bench(t);
    room.nics = [nic('eth0', '10.0.2.15'), nic('eth1', '192.168.56.10')];
    const overlay = await room.start();
    const friend = peer(theirs, '192.168.56.11');
    overlay.setPeers([friend]);
    for (let i = 0; i < 8; i++) await room.settle(1000);
    t.is(room.linux.peers.get(friend.id)?.endpoint, '192.168.56.11:7904', theirs);
  }
});
