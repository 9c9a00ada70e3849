// Migrations in which the source or the target loses power.
import { WORST } from '../../helpers/jobs/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/jobs/faulty-move/worst-test.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();

testWorstCase(lab, WORST.sourceLosesPower);
testWorstCase(lab, WORST.targetLosesPower);

testNothingLeftBehind(lab, ['n1', 'n2']);
