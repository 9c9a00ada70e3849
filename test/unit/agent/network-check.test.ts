import test from 'ava';
import type { NicStatus } from '#runtime/common/model/member/status.ts';
import { microcodeChecks, networkCheck } from '#runtime/agent/member-status.ts';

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

test('a node that has TSX and otherwise equals another member is said to have old microcode', (t) => {
  const member = (name: string, ...cpuFlags: string[]) => ({ name, kind: 'node', state: 'alive', cpuFlags }) as const;
  const old = member('n1', 'avx2', 'hle', 'rtm');
  t.regex(microcodeChecks([old, member('n2', 'avx2')])[0]?.text ?? '', /^the microcode of n1 .*built with --firmware$/);
  t.deepEqual(microcodeChecks([old, member('n2', 'avx')]), []);
  t.deepEqual(microcodeChecks([old, { ...old, name: 'n2' }]), []);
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
