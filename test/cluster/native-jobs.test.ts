// The basic tests of jobs, in the native lab. Without root, everyday.test.ts runs these tests in its virtual PCs.
import test from 'ava';
import { expectKindsAfterMoves, testJobBasics } from '../helpers/jobs/job-basics.ts';
import { labForJobs, testNothingLeftBehind } from '../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();

testJobBasics(lab);

test.serial('a job with resources of 22 kinds migrates to both nodes and back home', (t) =>
  expectKindsAfterMoves(t, lab, ['home', 'n1', 'n2', 'home']),
);

testNothingLeftBehind(lab, ['n1', 'n2']);
