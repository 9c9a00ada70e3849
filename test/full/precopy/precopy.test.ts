// Jobs migrate by pre-copy, also through a firewall and with a fault in a round.
import test from 'ava';
import { WORST } from '../../helpers/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/faulty-move/worst-test.ts';
import { script } from '../../helpers/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';
import { expectWholeAfterPrecopy } from '../../helpers/migration-checks.ts';

const { lab } = labForJobs();

test.serial('a job that keeps changing its memory arrives whole after rounds of pre-copy', (t) =>
  expectWholeAfterPrecopy(t, lab, { program: 'churn', megabytes: 24, targets: ['n1', 'n2', 'home'] }),
);

test.serial("the images pass a head's firewall directly if they can, and otherwise through the overlay", async (t) => {
  const { stdout, stderr } = await lab.exec('head', ['sh', '-c', script('firewalled.sh')]);
  const ways = ['open: direct direct', 'input closed: direct direct', 'both closed: overlay overlay', 'not listening'];
  t.deepEqual(stdout.trim().split('\n'), ways, stderr);
});

testWorstCase(lab, WORST.sourceAgentKilledInPrecopy);

testNothingLeftBehind(lab, ['n1', 'n2']);
