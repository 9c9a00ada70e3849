// Guests on the shipped kernel see nothing of their host or of other users' jobs, and have a terminal of their own.
import test from 'ava';
import { jobFile, script } from '../../helpers/jobs/job-scripts.ts';
import { testNothingLeftBehind, virtualLabForJobs } from '../../helpers/lab/lab-fixtures.ts';

const lab = virtualLabForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a guest can neither see nor change anything of its host', async (t) => {
  const [n2] = (await lab.nodes('head')).filter(({ name }) => name === 'n2');
  await lab.ok('copy', jobFile('guest.py'), 'head:/home/alice/guest.py');
  const { status, stdout, stderr } = await asAlice(
    `plumpos run --on n2 -- python3 guest.py n2 ${n2?.overlay} ${n2?.addresses[0]} </dev/null`,
  );
  t.is(stdout, 'nothing more\n', stderr);
  t.is(status, 0);
});

test.serial(
  "a user's jobs reach each other from every member, and another user's jobs do not reach them",
  async (t) => {
    t.timeout(600_000);
    await lab.ok('copy', jobFile('peers.sh'), 'head:/tmp/peers.sh');
    const outcomes = { alice: 'reached reached', bob: 'dropped dropped' };
    t.deepEqual(
      (await lab.on('head', 'timeout', '500', '/tmp/peers.sh')).split('\n'),
      Object.entries(outcomes).flatMap(([user, said]) => ['head', 'n1', 'n2'].map((on) => `${user} on ${on}: ${said}`)),
    );
  },
);

test.serial('an interactive shell on a node keeps working while it migrates', async (t) => {
  const { status, stdout, stderr } = await asAlice(script('in-terminal.sh'));
  t.is(status, 0, `${stdout}${stderr}`);
  t.regex(stdout, /^count whole\nfine\n$/m);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
