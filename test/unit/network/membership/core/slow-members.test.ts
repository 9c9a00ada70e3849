// Tests the extra time that slow members get before they are suspected or declared dead.
import test from 'ava';
import { MemberRoom, memberEntry, type Simulated } from '../../../../helpers/network/member-room.ts';

test('a 32-bit member survives ten seconds of silence, which a 64-bit one does not, and is then found dead', (t) => {
  const room = new MemberRoom(1);
  const [observer, old, recent] = [{}, { abi: 'i386' } as const, {}].map((patch, i) =>
    room.add(memberEntry(i, patch)),
  ) as [Simulated, Simulated, Simulated];
  for (const member of [old, recent]) room.introduce(member, observer);
  room.until(() => room.allSee('alive'), 60);
  room.clock.pass(5000);
  old.on = false;
  recent.on = false;
  room.clock.pass(10_000);
  t.deepEqual([room.sees(observer, old), room.sees(observer, recent)], ['suspect', 'dead']);
  room.clock.pass(20_000);
  t.is(room.sees(observer, old), 'dead');
});

/** A cluster of four whose last member has needed 2.5 s for every datagram for ten minutes. */
function roomWithSlowMember() {
  const room = new MemberRoom(2);
  room.fill(4);
  room.until(() => room.allSee('alive'), 60);
  const slow = room.at(3);
  slow.stall = () => 2500;
  room.clock.pass(600_000);
  return { room, slow };
}

test('a member that always answers late is suspected about once a minute, and is never declared dead', (t) => {
  const { room, slow } = roomWithSlowMember();
  const suspicions = slow.events.filter(({ type }) => type === 'refuted').length;
  t.true(suspicions <= 20, `${suspicions} suspicions`);
  t.deepEqual(room.wronglyDead(), []);
});

test('the death of such a member is still detected', (t) => {
  const { room, slow } = roomWithSlowMember();
  slow.on = false;
  t.true(room.until(() => room.allSee('dead', room.running(), [slow]), 60) <= 20);
});

test('a cluster in which every member is overloaded sends fewer datagrams than an idle one, and loses nobody', (t) => {
  const room = new MemberRoom(3);
  room.fill(20);
  room.until(() => room.allSee('alive'), 60);
  const datagramsInAMinute = () => {
    room.clock.pass(60_000);
    const before = room.datagrams;
    room.clock.pass(60_000);
    return room.datagrams - before;
  };
  const idle = datagramsInAMinute();
  // These delays are too short for a timer to count as late, so only the round trips show the overload.
  for (const member of room.members) member.stall = () => 150 + 90 * room.random();
  const overloaded = datagramsInAMinute();
  t.true(overloaded < idle / 2, `${overloaded} against ${idle}`);
  t.deepEqual(room.wronglyDead(), []);
});
