// Jobs migrate by pre-copy, also through a firewall and with a fault in a round, and checkpoints are incremental.
import test from 'ava';
import { checkpointSteps, RIGHT_OUTPUT } from '../../helpers/policy/checkpoint-steps.ts';
import { WORST } from '../../helpers/jobs/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/jobs/faulty-move/worst-test.ts';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { virtualLabForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { expectWholeAfterPrecopy } from '../../helpers/jobs/migration-checks.ts';

const lab = virtualLabForJobs();

test.serial('a job that keeps changing its memory arrives whole after rounds of pre-copy', (t) =>
  expectWholeAfterPrecopy(t, lab, { program: 'churn', megabytes: 24, targets: ['n1', 'n2', 'home'] }),
);

test.serial("the images pass a head's firewall directly if they can, and otherwise through the overlay", async (t) => {
  const { stdout, stderr } = await lab.exec('head', ['sh', '-c', script('firewalled.sh')]);
  const ways = ['open: direct direct', 'input closed: direct direct', 'both closed: overlay overlay', 'not listening'];
  t.deepEqual(stdout.trim().split('\n'), ways, stderr);
});

test.serial('a second checkpoint stores only the changes, and resumes on another node', async (t) => {
  const { install, step, save } = checkpointSteps(lab);
  await install();
  await step('start --on n1');
  const { id, writtenBytes } = await save();
  t.true((await save('--stop')).writtenBytes < writtenBytes / 2);
  t.is(await step('ended'), 'status 75');
  await step(`resume ${id} --on n2`);
  t.is(await step('finish'), RIGHT_OUTPUT);
});

testWorstCase(lab, WORST.sourceAgentKilledInPrecopy);

testNothingLeftBehind(lab, ['n1', 'n2']);
