// Tests node numbers, and the unicast announcements to the addresses of a map.
import test from 'ava';
import { claimNumber, NO_NUMBER, numberFor } from '#runtime/network/membership/core/numbers.ts';
import { batchOf, soughtThrough } from '#runtime/network/discovery/core/sought-peers.ts';
import { memberEntry } from '../../../../helpers/network/member-room.ts';

const NO_MAP = new Map<string, number>();

test('the number is the low half of the first address, and stays when the address changes', (t) => {
  const first = claimNumber(NO_NUMBER, ['192.168.10.220', '10.0.0.7'], NO_MAP);
  t.deepEqual(first, { number: 0x0adc, by: 'address' });
  t.is(claimNumber(first, ['192.168.10.9'], NO_MAP), first);
  t.is(claimNumber(first, [], NO_MAP), first);
  t.is(claimNumber(NO_NUMBER, [], NO_MAP), NO_NUMBER);
});

test('a number from a link-local address is replaced by that of the first lease', (t) => {
  const alone = claimNumber(NO_NUMBER, ['169.254.3.4'], NO_MAP);
  t.deepEqual(alone, { number: 0x0304, by: 'link-local' });
  t.is(claimNumber(alone, ['169.254.9.9'], NO_MAP), alone);
  t.deepEqual(claimNumber(alone, ['169.254.3.4', '10.0.1.2'], NO_MAP), { number: 0x0102, by: 'address' });
});

test('a map assigns the number through any of our addresses, until it no longer lists one', (t) => {
  const map = new Map([['10.0.0.7', 4]]);
  const before = claimNumber(NO_NUMBER, ['192.168.1.1'], NO_MAP);
  const mapped = claimNumber(before, ['192.168.1.1', '10.0.0.7'], map);
  t.deepEqual(mapped, { number: 4, by: 'map' });
  t.is(claimNumber(mapped, [], map), mapped, 'a cable that is out for a moment changes nothing');
  t.deepEqual(claimNumber(mapped, ['192.168.1.1'], map), { number: 0x0101, by: 'address' });
});

test('the older of two members keeps a contested number, unless a map gave it to the other', (t) => {
  const older = memberEntry(1, { number: 7, booted: 100 });
  const younger = memberEntry(2, { number: 7, booted: 200 });
  t.is(numberFor(older, [younger]), 7);
  t.is(numberFor(younger, [older, memberEntry(3, { number: 8 })]), 9);
  const mapped = { ...younger, mapped: true };
  t.is(numberFor(mapped, [older]), 7);
  t.is(numberFor(older, [mapped]), 8);
  t.is(numberFor({ ...younger, number: 0 }, [older]), 0);
  t.is(numberFor({ ...younger, number: 0xffff }, [{ ...older, number: 0xffff }]), 1, 'numbers wrap around');
});

test('a listed peer is contacted through one NIC: the one on its segment, or else the one with a router', (t) => {
  const nics = [
    { name: 'eth0', address: '10.0.0.7', prefix: 24 },
    { name: 'eth1', address: '10.1.0.7', prefix: 24, router: '10.1.0.1' },
  ];
  const listed = ['10.0.0.9', '10.1.0.9', '192.168.9.9'];
  t.deepEqual(soughtThrough('eth0', listed, nics), ['10.0.0.9']);
  t.deepEqual(soughtThrough('eth1', listed, nics), ['10.1.0.9', '192.168.9.9']);
  t.deepEqual(soughtThrough('eth0', listed, nics.slice(0, 1)), ['10.0.0.9', '10.1.0.9', '192.168.9.9']);
});

test('a long list of peers is covered completely in batches', (t) => {
  const listed = Array.from({ length: 150 }, (_, i) => `10.0.${i >> 8}.${i & 255}`);
  t.deepEqual(
    [0, 1, 2].flatMap((turn) => batchOf(listed, turn)),
    listed,
  );
  t.deepEqual(batchOf(listed, 3), batchOf(listed, 0));
  t.deepEqual(batchOf([], 5), []);
});
