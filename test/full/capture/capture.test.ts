// Ordinary processes migrate between real members on request and through /run/hpc.
import test from 'ava';
import { testCapturedState } from '../../helpers/jobs/kernel-cases.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { migratePipeline } from '../../helpers/policy/plain-lab.ts';

const lab = labForJobs();

test.serial('a process in a pipeline migrates twice and comes home, and its output is whole', async (t) => {
  const { stdout, stderr } = await migratePipeline(lab, 'best', 'home', 'n2');
  t.is(stdout, 'end\nstatus 7\n', stderr);
});

testCapturedState(lab);

testNothingLeftBehind(lab, ['n1', 'n2']);
