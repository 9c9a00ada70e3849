// Repeats the worst faults of a migration in virtual PCs, whose nodes have disks.
import test from 'ava';
import { WORST } from '../../helpers/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/faulty-move/worst-test.ts';
import { labWithDisks, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const { lab, disks } = labWithDisks();

testWorstCase(lab, WORST.sourceAndTargetPartitioned);
testWorstCase(lab, WORST.sourceLosesPower);

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('no byte has changed on the disks of the nodes', async (t) => {
  t.deepEqual(await disks().changed(), []);
});
