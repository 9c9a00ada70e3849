// Tests the texts of the discovery and overlay checks in `plumpos status`.
import test from 'ava';
import { noCounts } from '#runtime/network/discovery/wire/verifier.ts';
import { discoveryChecks } from '#runtime/network/discovery/discovery-checks.ts';
import { overlayChecks } from '#runtime/network/overlay/overlay-checks.ts';

const quiet = { sent: 4, broadcasting: false, multicastMs: undefined, broadcastMs: undefined, otherKeyMs: undefined };
const nic = (name: string, more: object = {}) => ({
  nic: name,
  address: '10.0.0.1',
  counts: noCounts(),
  ...quiet,
  ...more,
});
const textsFor = (members: number, ...nics: ReturnType<typeof nic>[]) =>
  Object.fromEntries(
    discoveryChecks(true, nics, members).map(({ name, ok, text }) => [name, `${ok ? 'ok' : 'NO'} ${text}`]),
  );
const texts = (...nics: ReturnType<typeof nic>[]) => textsFor(1, ...nics);

test('the checks explain why a member is alone', (t) => {
  t.regex(discoveryChecks(false, [], 1)[0]?.text ?? '', /no cluster secret.*plumpos.join=CODE/);
  t.regex(texts()['multicast'] ?? '', /^NO no NIC has an address/);
  t.regex(texts(nic('eth0'))['multicast'] ?? '', /^NO nobody is heard on eth0.*1900/);
  t.regex(texts(nic('eth0', { otherKeyMs: 3000 }))['key'] ?? '', /^NO .*another key are heard on eth0/);
});

test('the checks report how members are heard, and whether another cluster is present', (t) => {
  const heard = { multicastMs: 4000 };
  t.regex(texts(nic('eth0', heard), nic('eth1'))['multicast'] ?? '', /^ok members are heard on eth0 \(last 4 s ago\)$/);
  t.regex(texts(nic('eth0', { ...heard, otherKeyMs: 9 }))['key'] ?? '', /^ok .*another cluster/);
  t.regex(texts(nic('eth0', { broadcastMs: 5 }))['multicast'] ?? '', /^ok multicast is filtered on eth0/);
});

test('the checks report a member that has been cut off from its peers', (t) => {
  const long = { multicastMs: 90_000, broadcastMs: 80_000 };
  t.regex(texts(nic('eth0', long))['multicast'] ?? '', /^NO nobody is heard on eth0 \(last 80 s ago\).*1900/);
  t.regex(
    texts(nic('eth0', { ...long, otherKeyMs: 4000 }))['key'] ?? '',
    /^NO .*another key/,
    'the others have a new key now',
  );
  t.is(
    texts(nic('eth0', { otherKeyMs: 90_000 }))['key'],
    'ok this member has a cluster secret',
    'the other cluster is gone',
  );
});

test('the multicast check passes when members are reachable only through a router', (t) => {
  t.regex(textsFor(2, nic('eth0'))['multicast'] ?? '', /^ok nobody is heard on eth0, but members answer/);
});

const path = (handshake: number) => ({ id: 'x', endpoint: '10.0.0.2:7904', handshake });
const overlay = (...paths: ReturnType<typeof path>[]) => {
  const checks = overlayChecks({ port: 7904, unfiltered: undefined, paths, now: 10_000 });
  return Object.fromEntries(checks.map(({ name, ok, text }) => [name, `${ok ? 'ok' : 'NO'} ${text}`]));
};

test('the firewall check names a blocked WireGuard port, but passes if only one peer is down', (t) => {
  t.regex(overlay()['firewall'] ?? '', /^ok/);
  t.regex(overlay(path(0), path(9960))['firewall'] ?? '', /^ok .*last handshake 40 s ago/);
  t.regex(overlay(path(0), path(0))['firewall'] ?? '', /^NO no answer from 10.0.0.2:7904.*UDP port 7904 blocked/);
});

test('an old handshake does not count as a reachable peer', (t) => {
  const texts = overlay(path(9000), path(9790));
  t.regex(texts['firewall'] ?? '', /^NO no answer from 10.0.0.2:7904 \(last 16 min ago\), .*\(last 3 min ago\)/);
  t.regex(texts['wireguard'] ?? '', /0 of 2 peers/);
});
