// Runs `plumpos stress` on a head and on a node, and interrupts it.
import test, { type ExecutionContext } from 'ava';
import type { StressResult } from '#runtime/tools/commands/stress/result.ts';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();
const REPORT = '/tmp/report.html';

async function expectPass(t: ExecutionContext, home: string, members: readonly string[], ...options: string[]) {
  t.timeout(900_000);
  const argv = ['plumpos', 'stress', '--minutes', '1', '--json', '--report', REPORT, ...options];
  const { status, stdout, stderr } = await lab.exec(home, argv);
  t.is(status, 0, stderr);
  const result = JSON.parse(stdout) as StressResult;
  t.deepEqual(result.members.map(({ name }) => name).toSorted(), members);
  t.deepEqual(
    [...new Set(result.migrations.map(({ workload }) => workload))].toSorted(),
    ['calls', 'files', 'forks', 'keys', 'memory'],
    JSON.stringify(result.refusals),
  );
  const page = await lab.on(home, 'cat', REPORT);
  t.is(page.match(/<svg/g)?.length, 5);
  for (const { id, overlay, addresses, macs } of await lab.nodes(home))
    for (const text of [id, overlay, ...addresses, ...macs, 'alice']) t.false(page.includes(text), text);
  t.is(await lab.on(home, 'sh', '-c', 'ls /tmp /mfs/n1/scratch /mfs/n2/scratch | grep plumpos-stress; true'), '');
}

test.serial('the stress test passes on a head, and changes no setting', async (t) => {
  const settings = () => lab.answer('head', '/v1/ctl');
  const before = await settings();
  await expectPass(t, 'head', ['head', 'n1', 'n2'], '--user', 'alice');
  t.deepEqual(await settings(), before);
});

test.serial('the stress test passes on a node', async (t) => {
  await expectPass(t, 'n1', ['n1', 'n2']);
});

test.serial('Ctrl-C leaves no job, directory or report behind', async (t) => {
  t.timeout(900_000);
  await lab.ok('copy', jobFile('stress-stopped.sh'), 'head:/home/alice');
  const { stdout, stderr } = await lab.as('head', 'alice', './stress-stopped.sh');
  t.is(stdout, 'status 130\n', stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
