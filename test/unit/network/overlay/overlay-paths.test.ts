// Tests the overlay's failover between the NICs of a peer.
import test from 'ava';
import { bench, nic, peer } from '../../../helpers/network/overlay-bench.ts';

test('after two missed probes the other NIC is used, and after a while the better one again', async (t) => {
  const setup = bench(t);
  setup.nics = [nic('eth0', '10.0.0.1'), nic('eth1', '10.1.0.1')];
  const overlay = await setup.start();
  const friend = peer('10.0.0.2', '10.1.0.2');
  overlay.setPeers([friend]);
  await setup.settle();
  const endpoint = () => setup.linux.peers.get(friend.id)?.endpoint;
  t.is(endpoint(), '10.0.0.2:7904');
  await setup.settle(2000);
  overlay.peerHealth(friend.id, false);
  await setup.settle();
  t.is(endpoint(), '10.0.0.2:7904');
  overlay.peerHealth(friend.id, false);
  await setup.settle();
  t.is(endpoint(), '10.1.0.2:7904');
  for (let i = 0; i < 40; i++) {
    overlay.peerHealth(friend.id, true);
    await setup.settle(1000);
  }
  t.is(endpoint(), '10.0.0.2:7904');
});

test('failover finds the only working one of three NICs within three seconds, repeatedly', async (t) => {
  const setup = bench(t);
  const networks = [0, 1, 2];
  setup.nics = networks.map((network) => nic(`eth${network}`, `10.${network}.0.1`));
  const overlay = await setup.start();
  const friend = peer(...networks.map((network) => `10.${network}.0.2`));
  const endpoint = () => setup.linux.peers.get(friend.id)?.endpoint ?? '';
  let works = '10.0.0.2:7904';
  overlay.onFailover((id) => {
    if (endpoint() === works) setup.linux.received.set(id, (setup.linux.received.get(id) ?? 0) + 32);
  });
  overlay.setPeers([friend]);
  await setup.settle();
  await setup.settle(2000);
  overlay.peerHealth(friend.id, true);
  for (const left of ['10.2.0.2:7904', '10.0.0.2:7904', '10.1.0.2:7904']) {
    works = left;
    for (let i = 0; i < 2; i++) overlay.peerHealth(friend.id, false);
    for (let i = 0; i < 31; i++) await setup.settle(100);
    t.is(endpoint(), works);
    await setup.settle(1000);
    overlay.peerHealth(friend.id, true);
    await setup.settle(1000);
    t.is(endpoint(), works, 'the working endpoint is kept');
  }
});

test('a new NIC on the segment of a peer is used', async (t) => {
  const setup = bench(t);
  const overlay = await setup.start();
  overlay.onFailover((id) => setup.linux.received.set(id, 1));
  const friend = peer('10.9.0.2', '10.1.0.2');
  overlay.setPeers([friend]);
  await setup.settle();
  t.is(setup.linux.peers.get(friend.id)?.endpoint, '10.9.0.2:7904');
  overlay.peerHealth(friend.id, true);
  setup.nics = [...setup.nics, nic('eth1', '10.1.0.1')];
  setup.nicsChanged();
  await setup.settle(60_000);
  await setup.settle(60_000);
  t.is(setup.linux.peers.get(friend.id)?.endpoint, '10.1.0.2:7904');
});

test('members connect even if both have a private network with the same addresses', async (t) => {
  for (const theirs of ['10.0.2.15', '10.0.2.16']) {
    const setup = bench(t);
    setup.nics = [nic('eth0', '10.0.2.15'), nic('eth1', '192.168.56.10')];
    const overlay = await setup.start();
    const friend = peer(theirs, '192.168.56.11');
    overlay.setPeers([friend]);
    for (let i = 0; i < 8; i++) await setup.settle(1000);
    t.is(setup.linux.peers.get(friend.id)?.endpoint, '192.168.56.11:7904', theirs);
  }
});
