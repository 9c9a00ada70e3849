// Compares homefs with a local disk. The part `homefs` of the full tier has its other tests.
import test from 'ava';
import { startFuzz } from '../../../helpers/common/fuzz.ts';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

test('random operations through two hosts and at home give the results of a local disk', async (t) => {
  await using rig = await HomefsRig.open();
  for (const host of ['a', 'b']) await rig.addHost({ [host]: 'home' });
  const run = `python3 fixtures/random-operations.py ${startFuzz().seed} 4000 home/local home/work a/work b/work`;
  t.is(await rig.sh(`mkdir home/local home/work; ${run}`), 'same results\n');
});
