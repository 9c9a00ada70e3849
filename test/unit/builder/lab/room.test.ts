// Tests the lab's options, address plan and DHCP configuration.

import test from 'ava';
import { dnsmasqConfig } from '#builder/lab/infra/dnsmasq-config.ts';
import { checkChoices, checkJoins, memoryOf } from '#builder/lab/room/machine-spec.ts';
import { perName, fraction, wholeNumber } from '#builder/lab/room/per-name.ts';
import { allSeats, seat } from '#builder/lab/room/seats.ts';
import { makeBootMenu } from '#builder/plan/boot-menu.ts';
import { renderMenu } from '#builder/render/menus.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';

test('a value for one machine overrides the value for all machines', (t) => {
  const memory = perName('memory', ['300', 'n2=128', 'head=900', 'n2=200'], wholeNumber(64));
  t.deepEqual(['n1', 'n2', 'head'].map(memory), [300, 200, 900]);
  t.is(perName('speed', ['n1=0.5'], fraction)('n2'), undefined);
  for (const bad of ['', 'n1=', 'much', '63', '1.5', 'n1=n2=3'])
    t.throws(() => perName('memory', [bad], wholeNumber(64)), { instanceOf: PlumpError }, bad);
  for (const bad of ['0', '1.1', '-1', '']) t.throws(() => perName('speed', [bad], fraction), undefined, bad);
});

test('every NIC in a lab has a unique MAC and IP address, which the DHCP server reserves', (t) => {
  const wiring = { nics: 3, oneSegment: false };
  const seats = allSeats(wiring);
  const nics = seats.flatMap((one) => one.cards);
  t.is(new Set(nics.map(({ mac }) => mac)).size, nics.length);
  t.is(new Set(nics.map(({ address }) => address)).size, nics.length);
  const config = dnsmasqConfig(wiring).split('\n');
  t.true(config.includes('dhcp-host=52:54:00:77:02:0b,10.77.2.11,n11'));
  t.true(config.includes('dhcp-host=52:54:00:78:00:02,10.77.0.202,head2'));
  t.is(config.filter((line) => line.startsWith('dhcp-range=')).length, 3);
});

test('a lab boots from the network with the lines that users copy from dnsmasq.conf.example', (t) => {
  const kernels = [{ name: 'linux61', release: '6.1.0-56-amd64' }];
  const example = renderMenu('dnsmasq', makeBootMenu({ version: '7', id: '0123', kernels, addons: false }));
  const config = dnsmasqConfig({ nics: 1, oneSegment: false }, example).split('\n');
  const taken = config.filter((line) => /^(enable-tftp|tftp-root|dhcp-match|dhcp-boot)/.test(line));
  t.deepEqual(taken.toSorted(), [
    'dhcp-boot=tag:!efi,undionly.kpxe',
    'dhcp-boot=tag:efi,shimx64.efi',
    'dhcp-boot=tag:ipxe-http,tag:ipxe-bzimage,plumpos.ipxe',
    'dhcp-boot=tag:ipxe-http,tag:ipxe-efi,plumpos.ipxe',
    'dhcp-match=set:efi,option:client-arch,7',
    'dhcp-match=set:efi,option:client-arch,9',
    'dhcp-match=set:ipxe-bzimage,175,24',
    'dhcp-match=set:ipxe-efi,175,36',
    'dhcp-match=set:ipxe-http,175,19',
    'enable-tftp',
    'tftp-root=/srv',
  ]);
});

test('with all NICs on one segment, only the first has a reserved address', (t) => {
  const { cards: nics } = seat('node', 7, { nics: 2, oneSegment: true });
  t.deepEqual(
    nics.map(({ segment, address }) => [segment, address]),
    [
      [0, '10.77.0.7'],
      [0, undefined],
    ],
  );
});

test('options that cannot reach a node or let it join are rejected before anything starts', (t) => {
  const choices = { firmware: 'bios', medium: 'cd', kernel: undefined, append: '' } as const;
  t.notThrows(() => checkChoices(choices));
  t.throws(() => checkChoices({ ...choices, append: 'quiet' }), { message: /--append does not reach nodes .* cd/ });
  t.notThrows(() => checkChoices({ ...choices, append: 'quiet', medium: 'kernel' }));
  const image = { iso: 'x.iso', pxe: '', head: '', join: 'code', joinInIso: false };
  for (const medium of ['cd', 'usb'] as const) t.throws(() => checkJoins(image, medium), { code: 'PLUMP_KEY' });
  for (const medium of ['kernel', 'pxe'] as const) t.notThrows(() => checkJoins(image, medium));
  t.notThrows(() => checkJoins({ ...image, joinInIso: true }, 'cd'));
});

test('a UEFI node gets enough RAM by default and is not started with less', (t) => {
  const wiring = { nics: 1, oneSegment: false };
  const node = seat('node', 1, wiring);
  const uefi = { firmware: 'uefi', medium: 'cd' } as const;
  t.is(memoryOf(node, undefined, uefi), 400);
  t.is(memoryOf(node, undefined, { firmware: 'bios', medium: 'cd' }), 256);
  t.is(memoryOf(seat('head', 1, wiring), undefined, uefi), 768);
  t.throws(() => memoryOf(node, 256, uefi), { code: 'PLUMP_USAGE', message: /n1 does not get past its UEFI/ });
  t.is(memoryOf(node, 128, { firmware: 'bios', medium: 'cd' }), 128);
});
