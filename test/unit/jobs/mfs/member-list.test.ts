import test from 'ava';
import { memberListText, withEarlier } from '#runtime/jobs/mfs/core/member-list.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';

function listOf(...members: readonly Partial<NodeView>[]): string[] {
  const views = members.map(
    (patch, index): NodeView => ({
      ...memberEntry(index),
      state: 'alive',
      addresses: [],
      self: false,
      silentMs: 0,
      ...patch,
    }),
  );
  return memberListText(views).trimEnd().split('\n');
}

test('this member comes first, and members without /mfs are left out', (t) => {
  t.deepEqual(listOf({ state: 'suspect' }, { self: true }, { abi: 'i386' }, { state: 'incompatible' }), [
    '2 alive fd00::2 m1',
    '1 alive fd00::1 m0',
  ]);
});

test("no member can take another's directory, a link or a number by its name", (t) => {
  const names = ['head', 'head', 'home', '7', '0x7', '../etc', '.job', 'a b', 'pc-1.lan'];
  const listed = listOf(...names.map((name) => ({ name }))).map((line) => line.split(' ')[3]);
  t.deepEqual(listed, [...[1, 2, 3, 4, 5, 6, 7, 8].map((number) => `0x000${number}`), 'pc-1.lan']);
});

test('a dead member keeps its name until it has rebooted', (t) => {
  t.deepEqual(listOf({ state: 'dead', name: 'a' }, { state: 'dead', name: 'b' }, { name: 'a' }), [
    '3 alive fd00::3 a',
    '2 dead fd00::2 b',
  ]);
});

test('a restarted agent keeps the members that it has not heard of yet', (t) => {
  const earlier = '1 alive fd00::1 self\n2 alive fd00::2 silent\n3 alive fd00::3 rebooted\n';
  const now = '1 alive fd00::1 self\n3 alive fd00::9 rebooted\n';
  t.is(withEarlier(now, earlier), `${now}2 alive fd00::2 silent\n`);
  t.is(withEarlier(now, ''), now);
});
