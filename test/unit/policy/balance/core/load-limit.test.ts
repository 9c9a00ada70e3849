// The balancer keeps to a member's load limit for guests.
import test from 'ava';
import { OPEN_KNOBS } from '#runtime/policy/balance/core/knobs.ts';
import { BalanceRoom, jobFacts } from '../../../../helpers/policy/balance-room.ts';

test('a member takes guests only until its load reaches its load limit', (t) => {
  const cluster = new BalanceRoom(3);
  for (let id = 0; id < 12; id++) cluster.at(0).jobs.push(jobFacts(id, { home: 0 }));
  cluster.at(1).balancer.setKnobs({ ...OPEN_KNOBS, loadLimit: 150 });
  cluster.clock.pass(60_000);
  t.deepEqual(cluster.counts(), [5, 2, 5]);
});
