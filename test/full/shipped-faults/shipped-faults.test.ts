// Repeats the worst fault of a migration in virtual PCs, whose nodes have disks.
import { WORST } from '../../helpers/jobs/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/jobs/faulty-move/worst-test.ts';
import { labWithDisks, testDisksUnchanged, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const { lab, disks } = labWithDisks();

testWorstCase(lab, WORST.sourceLosesPower);

testNothingLeftBehind(lab, ['n1', 'n2']);
testDisksUnchanged(disks);
