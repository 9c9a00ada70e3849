// Tests how members of another protocol are listed.
import test from 'ava';
import { MemberRoom, memberEntry } from '../../../../helpers/network/member-room.ts';

test('an incompatible member that has rebooted is listed once', (t) => {
  const room = new MemberRoom(38);
  room.fill(2);
  const { membership } = room.at(0);
  const endpoints = [{ address: '10.9.9.9', port: 7904, prefix: 24 }];
  const boots = [memberEntry(70), memberEntry(71)];
  for (const { id, overlay } of boots) {
    membership.meet({ id, overlay, name: 'far', endpoints });
    membership.foreign(overlay, 9, 'other');
  }
  const listed = membership.views().filter(({ name }) => name === 'far');
  t.deepEqual(
    listed.map(({ id }) => id),
    [boots[1]?.id],
  );
});
