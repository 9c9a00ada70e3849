import test from 'ava';
import { BalanceRoom, jobFacts } from '../../../helpers/balance-room.ts';

test('if migrations are expensive, busy members request no capacity, but an idle member gets a job at once', (t) => {
  const room = new BalanceRoom(2);
  for (let id = 0; id < 10; id++) room.at(id < 7 ? 0 : 1).jobs.push(jobFacts(id));
  room.moveCpuS = 100;
  room.clock.pass(120_000);
  t.deepEqual(room.moves, []);
  t.deepEqual(
    room.at(0).sent.filter(({ kind }) => kind === 'ask'),
    [],
  );
  room.at(1).jobs.length = 0;
  room.clock.pass(5000);
  t.deepEqual(room.counts(), [6, 1]);
});
