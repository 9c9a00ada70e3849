// Placement copes with a member that refuses jobs, and a batch with one that is cut off.
import test from 'ava';
import { failAt, faultyAgents } from '../../helpers/lab/agents.ts';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { labForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { jobsOf, Loops } from '../../helpers/policy/loops.ts';

const lab = labForBalancing();
const ctl = (name: string, ...args: string[]) => lab.on(name, 'plumpos', 'ctl', ...args);

test.serial('batch retries a lost job elsewhere, and the lost copy writes nothing after that', async (t) => {
  const asAlice = (script: string) => lab.as('head', 'alice', script);
  await lab.ok('copy', jobFile('batch-lost.sh'), 'head:/home/alice/batch-lost.sh');
  const batch = asAlice('sh batch-lost.sh');
  await asAlice('until [ -s tries ]; do sleep 0.5; done');
  const [{ host = '' } = {}] = await jobsOf(lab);
  await lab.ok('cut', host);
  const ended = await batch;
  await lab.ok('mend');
  t.deepEqual(ended, { status: 0, stdout: 'retried\n', stderr: '' });
  await lab.until(
    () => lab.on(host, 'plumpos', 'ps', '--guests', '--json'),
    (guests) => guests === '[]',
  );
  t.is((await asAlice('uniq tries')).stdout, 'first\nsecond\n');
});

test.serial('an idle member that refuses every job is asked less often, and all jobs run', async (t) => {
  await Promise.all([faultyAgents(lab, ['n1']), lab.on('n2', 'plumpos', 'ctl', 'block')]);
  t.teardown(() => Promise.all([failAt(lab, 'n1', []), ctl('n2', 'noblock')]));
  const always = Array.from({ length: 100 }, (_, k) => ({ place: 'guests.reserve', action: `fail ${k}` }));
  const refusals = async () => (await lab.exec('n1', ['cat', '/run/plumpos/fault.done'])).stdout.length;
  /** Starts a job and reports whether home asked n1 to take it. */
  const isAsked = async () => {
    const before = await refusals();
    t.deepEqual(await lab.as('head', 'alice', 'plumpos run echo ran'), { status: 0, stdout: 'ran\n', stderr: '' });
    return (await refusals()) > before;
  };
  await using _ = await Loops.start(lab, 1, '--nomig');
  await failAt(lab, 'n1', always);
  t.true(await lab.until(isAsked, (asked) => asked), 'the load sends jobs to n1');
  // The pause doubles with each refusal, so it soon outlasts three starts, however slow they are.
  const history = [true];
  const isSpared = () => history.slice(-3).every((asked) => !asked);
  while (history.length < 16 && !isSpared()) history.push(await isAsked());
  t.true(isSpared(), history.join(' '));
});
