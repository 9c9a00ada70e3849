import test from 'ava';
import { DECAY, type Decay } from '#runtime/common/model/member/decay.ts';
import { BalancedRoom } from '../../../helpers/policy/balanced-room.ts';

/** A slowdecay job computes for 5 s and then sleeps for a minute beside two locked jobs. Returns the final counts. */
async function countsWithSleeper(decay: Decay): Promise<Record<string, number>> {
  const cluster = new BalancedRoom('n1');
  cluster.decay = decay;
  cluster.knobs.set('home', { stay: true });
  const sleeper = await cluster.room.run('home', { pid: 1 });
  Object.assign(sleeper.options, { hints: ['slowdecay'] });
  await cluster.room.outcome(cluster.room.home.steer(sleeper, {}));
  await cluster.room.clock.passGently(5000);
  cluster.sleeping.add(sleeper.id);
  for (const pid of [2, 3]) await cluster.room.run('home', { pid, nomig: true });
  await cluster.room.clock.passGently(60_000);
  cluster.knobs.delete('home');
  await cluster.room.clock.passGently(30_000);
  return cluster.counts();
}

test('setdecay: a sleeping slowdecay job is migrated for its earlier CPU use only under a long decay', async (t) => {
  t.deepEqual(await countsWithSleeper({ intervalS: 3600, slow: 938, fast: 250 }), { home: 2, n1: 1 });
  t.deepEqual(await countsWithSleeper(DECAY), { home: 3, n1: 0 });
});
