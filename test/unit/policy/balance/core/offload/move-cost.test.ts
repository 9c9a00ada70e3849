import test from 'ava';
import { BalanceRoom, jobFacts } from '../../../../../helpers/policy/balance-room.ts';

test('if migrations are expensive, busy members request no capacity, but an idle member gets a job at once', (t) => {
  const cluster = new BalanceRoom(2);
  for (let id = 0; id < 10; id++) cluster.at(id < 7 ? 0 : 1).jobs.push(jobFacts(id));
  cluster.moveCpuS = 100;
  cluster.clock.pass(120_000);
  t.deepEqual(cluster.moves, []);
  t.deepEqual(
    cluster.at(0).sent.filter(({ kind }) => kind === 'ask'),
    [],
  );
  cluster.at(1).jobs.length = 0;
  cluster.clock.pass(5000);
  t.deepEqual(cluster.counts(), [6, 1]);
});
