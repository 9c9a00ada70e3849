// Migrations in which the source or the target loses power.
import test from 'ava';
import { WORST } from '../../helpers/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/faulty-move/worst-test.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const { lab, disks } = labForJobs();

testWorstCase(lab, WORST.sourceLosesPower);
testWorstCase(lab, WORST.targetLosesPower);

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('no byte has changed on the disks of the nodes', async (t) => {
  t.deepEqual(await disks().changed(), []);
});
