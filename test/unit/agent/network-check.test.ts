import test from 'ava';
import type { NicStatus } from '#runtime/model/status.ts';
import { networkCheck, withUnaddressedNics } from '#runtime/agent/member-status.ts';

function nic(name: string, state: string, address?: string): NicStatus {
  const base = { name, mac: '02:00:00:00:00:01', driver: 'e1000', carrier: state !== 'no-link', state };
  return address === undefined ? base : { ...base, address, prefix: 24 };
}

for (const [what, nics, ok, text] of [
  ['no NIC', [], false, 'no network card was found: the kernel may lack its driver'],
  ['no cable', [nic('eth0', 'no-link'), nic('eth1', 'no-link')], false, 'no network card has a cable (eth0, eth1)'],
  [
    'no answer yet',
    [nic('eth0', 'no-link'), nic('eth1', 'SELECTING'), nic('eth2', 'conflict')],
    false,
    'no network card has an address yet: eth1 asks for a lease, eth2 its fixed address is in use elsewhere',
  ],
  [
    'plumpos.nodhcp',
    [nic('eth0', 'off')],
    false,
    'no network card has an address yet: eth0 no address wanted (plumpos.nodhcp)',
  ],
  [
    'no server',
    [nic('eth0', 'link-local', '169.254.3.4')],
    true,
    'eth0 169.254.3.4 (link-local: no DHCP server answers)',
  ],
  ['a lease', [nic('eth0', 'BOUND', '10.0.0.7'), nic('eth1', 'no-link')], true, 'eth0 10.0.0.7'],
] as const)
  test(`the network check describes the case: ${what}`, (t) => {
    t.deepEqual(networkCheck(nics), { name: 'network', ok, text });
  });

test('a head that hears no member names its NIC that has a cable but no address', (t) => {
  const silent = { name: 'multicast', ok: false, text: 'nobody is heard on wlan0' } as const;
  t.regex(
    withUnaddressedNics([silent], ['eth0'])[0]?.text ?? '',
    /^eth0 has a cable but no IPv4 address: .*link-local.*; nobody is heard on wlan0$/,
  );
  t.deepEqual(withUnaddressedNics([silent], []), [silent]);
  const unrelated = [
    { ...silent, ok: true },
    { ...silent, name: 'key' },
  ] as const;
  t.deepEqual(withUnaddressedNics(unrelated, ['eth0']), unrelated);
});

test('a NIC without a driver is named by its PCI ID, and fails the check only if no other NIC works', (t) => {
  const alone = networkCheck([], ['10ec:8126']);
  t.false(alone.ok);
  t.regex(alone.text, /^no driver for the NIC with PCI ID 10ec:8126: .*--kernel.*backports$/);
  t.like(networkCheck([nic('eth0', 'BOUND', '10.0.0.7')], ['10ec:8126']), {
    ok: true,
    text: `eth0 10.0.0.7; ${alone.text}`,
  });
});
