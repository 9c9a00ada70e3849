// The balancer's use of members behind Wi-Fi or a slow cable.
import test from 'ava';
import { BalanceRoom, jobFacts } from '../../../../helpers/policy/balance-room.ts';

test('a large job does not cross a slow link, and a small one does', (t) => {
  const countsWith = (memoryMB: number, slowLinkMBs: number | undefined) => {
    const room = new BalanceRoom(2);
    room.at(1).slowLinkMBs = slowLinkMBs;
    room.at(0).jobs.push(jobFacts(1, { memoryMB }), jobFacts(2, { memoryMB }));
    room.clock.pass(30_000);
    return room.counts();
  };
  t.deepEqual(countsWith(1000, undefined), [1, 1]);
  t.deepEqual(countsWith(1000, 2.5), [2, 0]);
  t.deepEqual(countsWith(16, 2.5), [1, 1]);
});

test('new jobs go to a wired member before a slightly faster one on Wi-Fi, and then to that one too', (t) => {
  const room = new BalanceRoom(3);
  Object.assign(room.at(1), { slowLinkMBs: 2.5, speed: 12_000 });
  room.at(0).jobs.push(jobFacts(1, { pinned: true }));
  room.clock.pass(10_000);
  const places: number[] = [];
  for (const _ of [1, 2]) {
    room.at(0).balancer.place({ weight: 100, memoryMB: 16, mayBeOn: undefined }, ({ member }) => places.push(member));
    room.clock.pass(500);
  }
  t.deepEqual(places, [2, 1]);
});
