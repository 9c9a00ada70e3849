// Jobs run, migrate and resume over a link with loss and delay, from a home on btrfs with subvolumes.
import test from 'ava';
import { expectRightAfterResume } from '../../helpers/policy/checkpoint-steps.ts';
import { labLikeARoom, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { aliceRuns, expectWholeAfterPrecopy } from '../../helpers/jobs/migration-checks.ts';

const { lab } = labLikeARoom('btrfs', '--loss', '1', '--delay', '5');

test.serial('a job on a node reads and writes files in two subvolumes, and its streams arrive whole', async (t) => {
  await lab.on('head', 'sh', '-c', 'btrfs -q subvolume create /home/alice/data && chown alice: /home/alice/data');
  const job = "plumpos run --on n1 sh -c 'cat - numbers | tee data/copy'";
  await aliceRuns(lab, `seq 100001 200000 >numbers; seq 100000 | ${job} >printed`);
  t.is(await aliceRuns(lab, 'seq 200000 | cmp - printed && cmp printed data/copy && echo same'), 'same');
});

test.serial('a job that keeps changing its memory arrives whole on a node', (t) =>
  expectWholeAfterPrecopy(t, lab, { program: 'churn', megabytes: 16, targets: ['n1'] }),
);

test.serial('a job resumes from its checkpoint on another node', (t) => expectRightAfterResume(t, lab, 'n1', 'n2'));

test.serial('no member was taken for dead', async (t) => {
  const events = await lab.events('head');
  t.true(events.some(({ type }) => type.startsWith('member.')));
  t.deepEqual(
    events.filter(({ type }) => type === 'member.dead'),
    [],
  );
});

testNothingLeftBehind(lab, ['n1', 'n2']);
