// Tests the extra time that 32-bit members get before they are declared dead.
import test from 'ava';
import { MemberRoom, memberEntry, type Simulated } from '../../../helpers/member-room.ts';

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
