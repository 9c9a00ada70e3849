// Repeats some native tests on the shipped kernel and CRIU. The native lab has this machine's kernel and a newer CRIU.
import test from 'ava';
import { checkpointSteps, RIGHT_OUTPUT } from '../../helpers/checkpoint-steps.ts';
import { expectKindsAfterMoves } from '../../helpers/job-basics.ts';
import { testCapturedState, testFilesAsAtHome } from '../../helpers/kernel-cases.ts';
import { testNothingLeftBehind, virtualLabForJobs } from '../../helpers/lab-fixtures.ts';
import { testPidRanges } from '../../helpers/pid-cases.ts';
import { testZdtmIn } from '../../helpers/zdtm-tests.ts';

const lab = virtualLabForJobs();

test.serial('memory, files, locks, sockets, timers and child processes leave home with a job and return', (t) =>
  expectKindsAfterMoves(t, lab, ['home', 'n1', 'home']),
);

testCapturedState(lab);
testFilesAsAtHome(lab);
testPidRanges(lab, 12);
testZdtmIn(lab, 'cow00 fpu00 futex grow_map02 rseq00 timers vdso01'.split(' '));

test.serial('a job whose node is cut off continues from its periodic checkpoint, and repeats no output', async (t) => {
  const { install, step } = checkpointSteps(lab);
  await install();
  await step('start --on n1,n2 --checkpoint 30s --lost-ttl 15s');
  const host = await step('saved');
  await lab.ok('cut', host);
  await step('lines 20');
  t.not(await step('field host ps'), host);
  await lab.ok('mend');
  t.is(await step('finish'), RIGHT_OUTPUT);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
