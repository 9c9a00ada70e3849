// Members of a simulated cluster that claim the same node number.
import test from 'ava';
import { cluster, MemberRoom, memberEntry } from '../../../../helpers/network/member-room.ts';

test('when members have the same number, the oldest keeps it and the others take free ones', (t) => {
  const room = new MemberRoom(31);
  for (let i = 0; i < 4; i++) room.add(memberEntry(i, { number: 0x0adc }));
  for (const member of room.members) room.introduce(member, room.at(0));
  room.until(() => room.allSee('alive'), 20);
  room.clock.pass(10_000);
  for (const member of room.members) {
    const numbers = member.membership.views().map((view) => [view.name, view.number] as const);
    t.is(new Map(numbers).get('m0'), 0x0adc);
    t.is(new Set(numbers.map(([, number]) => number)).size, 4);
  }
});

test('a machine keeps its number if it reboots before its old entry is dead', (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const room = cluster(seed, 4);
    const old = room.at(2);
    old.on = false;
    const { number, macs, endpoints, booted } = old.entry;
    const reborn = room.add(memberEntry(50, { number, macs, endpoints, booted: booted + 1000 }));
    room.introduce(reborn, room.at(0));
    room.clock.pass(30_000);
    for (const { membership } of room.running())
      t.is(membership.views().find(({ id }) => id === reborn.entry.id)?.number, number, `seed ${seed}`);
  }
});

test("a clone with a running machine's MAC and number takes another number", (t) => {
  const room = cluster(33, 3);
  const { number, macs } = room.at(0).entry;
  room.introduce(room.add(memberEntry(60, { number, macs })), room.at(1));
  room.clock.pass(30_000);
  const numbers = room
    .at(1)
    .membership.views()
    .map((view) => `${view.name} ${view.number}`);
  t.deepEqual(numbers.toSorted(), ['m0 1', 'm1 2', 'm2 3', 'm60 4']);
});
