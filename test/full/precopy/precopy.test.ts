// Jobs migrate by pre-copy, also through a firewall and with a fault in a round.
import test from 'ava';
import type { MoveReport } from '#runtime/model/job.ts';
import { WORST } from '../../helpers/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/faulty-move/worst-test.ts';
import { jobFile, script } from '../../helpers/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const { lab } = labForJobs();

test.serial('a job that keeps changing its memory arrives whole after rounds of pre-copy', async (t) => {
  for (const name of ['churn.c', 'precopy.sh']) await lab.ok('copy', jobFile(name), `head:/home/alice/${name}`);
  const { status, stdout, stderr } = await lab.as('head', 'alice', 'sh precopy.sh 24 n1 n2 home');
  t.is(status, 0, `${stdout}${stderr}`);
  const lines = stdout.trim().split('\n');
  t.deepEqual(lines.slice(3), ['ready', 'whole'], stderr);
  for (const { steps } of lines.slice(0, 3).map((line) => JSON.parse(line) as MoveReport))
    t.regex(steps.map(({ name }) => name).join(' '), / link precopy .*hold /);
});

test.serial("the images pass a head's firewall directly if they can, and otherwise through the overlay", async (t) => {
  const { stdout, stderr } = await lab.exec('head', ['sh', '-c', script('firewalled.sh')]);
  const ways = ['open: direct direct', 'input closed: direct direct', 'both closed: overlay overlay', 'not listening'];
  t.deepEqual(stdout.trim().split('\n'), ways, stderr);
});

testWorstCase(lab, WORST.sourceAgentKilledInPrecopy);

testNothingLeftBehind(lab, ['n1', 'n2']);
