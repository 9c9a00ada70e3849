// Tests the choice of a peer's endpoint, with failover and backoff.
import test from 'ava';
import {
  choose,
  endpointText,
  forgetFailures,
  heard,
  newPath,
  type Path,
  probed,
  type Candidates,
} from '#runtime/network/overlay/core/endpoint-choice.ts';
import type { Endpoint } from '#runtime/common/model/member/member.ts';

const at = (address: string, prefix = 24): Endpoint => ({ address, prefix, port: 7904 });
const own = (address: string, prefix = 24) => ({ address, prefix });

/** Drives the choice for one peer as the overlay does. `wg` is the address last set in WireGuard. */
class Peer {
  path: Path = newPath();
  candidates: Candidates;
  now = 0;
  wg: string | undefined;

  constructor(ours: Candidates['ours'], theirs: Candidates['theirs']) {
    this.candidates = { ours, theirs };
    this.review();
  }

  review(): string | undefined {
    const { path, set } = choose(this.path, { actual: this.wg, ...this.candidates }, this.now);
    this.path = path;
    if (set) this.wg = endpointText(set).replace(':7904', '');
    if (set) this.candidates = { ...this.candidates, actual: endpointText(set) };
    return set && this.wg;
  }

  miss(times = 1): string | undefined {
    // Skip the grace period after a switch, in which missed probes do not count.
    this.now += 2000;
    for (let i = 0; i < times; i++) this.path = probed(this.path, false, this.now);
    return this.review();
  }

  answer(afterMs: number): string | undefined {
    this.now += afterMs;
    this.path = probed(this.path, true, this.now);
    return this.review();
  }
}

test('an endpoint on a shared segment is preferred, whatever the peer lists first', (t) => {
  t.is(new Peer([own('10.1.0.2')], [at('10.9.0.5'), at('10.1.0.5')]).wg, '10.1.0.5');
  t.is(new Peer([own('10.7.0.2')], [at('10.9.0.5'), at('10.1.0.5')]).wg, '10.9.0.5');
  t.is(new Peer([], []).wg, undefined);
});

test('the same network with another prefix length is not the same segment', (t) => {
  t.is(new Peer([own('10.1.0.2', 16)], [at('10.9.0.5'), at('10.1.0.5', 24)]).wg, '10.9.0.5');
});

test('both sides settle on the same segment when they share two', (t) => {
  const first = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.2.0.2'), at('10.1.0.2')]);
  const second = new Peer([own('10.2.0.2'), own('10.1.0.2')], [at('10.1.0.1'), at('10.2.0.1')]);
  t.is(first.wg, '10.1.0.2');
  t.is(second.wg, '10.1.0.1');
});

test('one lost probe changes nothing, two in a row change the endpoint', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  t.is(peer.miss(), undefined);
  peer.answer(1000);
  t.is(peer.miss(), undefined);
  t.is(peer.miss(), '10.2.0.2');
});

test('probes sent before a change do not count against the new endpoint', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  t.is(peer.miss(2), '10.2.0.2');
  peer.now += 800;
  for (let i = 0; i < 4; i++) peer.path = probed(peer.path, false, peer.now);
  t.is(peer.review(), undefined);
});

test('the endpoints of a peer that never answers are rotated slowly', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  let changes = 0;
  for (let i = 0; i < 30; i++) if (peer.miss(2) !== undefined) changes++;
  t.true(changes <= 60 / 5, `${changes} changes in a minute`);
});

test('a failed better endpoint is retried with exponential backoff', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  const waits: number[] = [];
  for (let round = 0; round < 4; round++) {
    t.is(peer.miss(2), '10.2.0.2');
    const left = peer.now;
    while (peer.answer(1000) === undefined) t.true(peer.now - left < 400_000);
    t.is(peer.wg, '10.1.0.2');
    waits.push(peer.now - left);
  }
  t.deepEqual(waits, [10_000, 20_000, 40_000, 80_000]);
  for (let i = 0; i < 20; i++) peer.answer(1000);
  t.is(peer.miss(2), '10.2.0.2');
  const left = peer.now;
  while (peer.answer(1000) === undefined);
  t.is(peer.now - left, 10_000, 'the backoff is reset after the endpoint has worked for a while');
});

test('hearing the peer on the failed segment shortens the wait', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  for (let round = 0; round < 3; round++) {
    peer.miss(2);
    if (round < 2) while (peer.answer(1000) === undefined);
  }
  const left = peer.now;
  peer.answer(12_000);
  t.is(peer.wg, '10.2.0.2');
  peer.path = heard(peer.path, '10.1.0.2:7904', peer.now);
  t.is(peer.answer(1), '10.1.0.2');
  t.true(peer.now - left < 40_000);
});

test('a change of NICs clears the backoff', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  peer.miss(2);
  peer.now += 20_000;
  peer.path = forgetFailures(peer.path);
  t.is(peer.review(), '10.1.0.2');
});

test('an endpoint that the peer no longer has is dropped at once', (t) => {
  const peer = new Peer([own('10.1.0.1')], [at('10.1.0.2'), at('10.9.0.2')]);
  peer.candidates = { ...peer.candidates, theirs: [at('10.9.0.2')] };
  t.is(peer.review(), '10.9.0.2');
});

test('when all endpoints fail, they are tried in rotation', (t) => {
  const peer = new Peer([own('10.1.0.1')], [at('10.1.0.2'), at('10.8.0.2'), at('10.9.0.2')]);
  const tried = Array.from({ length: 6 }, () => {
    peer.now += 5000;
    return peer.miss(2);
  });
  t.deepEqual(tried.slice(0, 3), ['10.8.0.2', '10.9.0.2', '10.1.0.2']);
  t.true(tried.every((endpoint) => endpoint !== undefined));
});

test("a peer's only endpoint is set again after a failure, to clear the kernel's cached source address", (t) => {
  const peer = new Peer([own('10.1.0.1')], [at('10.1.0.2')]);
  t.is(peer.miss(2), '10.1.0.2');
});

test('the better endpoint is restored after the kernel has roamed to a worse one', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  peer.candidates = { ...peer.candidates, actual: '10.2.0.2:7904' };
  t.is(peer.answer(1000), undefined);
  t.is(peer.answer(10_000), '10.1.0.2');
});

test('a peer that has failed over to another NIC is followed', (t) => {
  const peer = new Peer([own('10.1.0.1'), own('10.2.0.1')], [at('10.1.0.2'), at('10.2.0.2')]);
  peer.candidates = { ...peer.candidates, actual: '10.2.0.2:7904' };
  t.is(peer.miss(2), undefined, 'the failed endpoint is not set again');
  t.is(peer.path.current, '10.2.0.2:7904');
  t.true(peer.path.failed.has('10.1.0.2:7904'));
  t.is(peer.miss(2), '10.1.0.2', 'the first endpoint is retried when the second fails too');
});

test('a link-local network ranks after any other that both members share', (t) => {
  const ours = [own('169.254.0.1', 16), own('192.168.1.1')];
  t.is(new Peer(ours, [at('169.254.0.2', 16), at('192.168.1.2')]).wg, '192.168.1.2');
  t.is(new Peer(ours, [at('10.0.0.2'), at('169.254.0.2', 16)]).wg, '169.254.0.2');
});

test('a peer behind NAT keeps the endpoint that WireGuard learned', (t) => {
  const peer = new Peer([own('10.1.0.1')], [at('192.168.0.2')]);
  peer.candidates = { ...peer.candidates, actual: '10.1.0.77:40000' };
  for (let i = 0; i < 60; i++) t.is(peer.answer(1000), undefined);
});

test('missed probes do not replace the address from which a peer behind NAT has sent', (t) => {
  const peer = new Peer([own('10.0.0.1')], [at('192.168.1.5')]);
  peer.candidates = { ...peer.candidates, actual: '10.0.0.254:61001' };
  for (let round = 0; round < 5; round++) t.is(peer.miss(2), undefined);
});
