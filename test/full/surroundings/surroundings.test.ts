// Jobs on nodes keep their home's PIDs, names and ports, also when they migrate.
import test from 'ava';
import { withoutMoves } from '../../helpers/jobs/job-output.ts';
import { jobFile, script } from '../../helpers/jobs/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('data that a remote job wrote through mmap reaches home when the job exits or is killed', async (t) => {
  await lab.ok('copy', jobFile('mapped.c'), 'head:/home/alice/mapped.c');
  const { status, stdout, stderr } = await asAlice(script('mapped.sh'));
  t.is(status, 0, stderr);
  t.is(stdout, 'written\nwritten\n');
});

test.serial('the pid that a remote job records is valid at home', async (t) => {
  const { stdout, stderr } = await asAlice(script('own-pid.sh'));
  t.is(stdout, 'same pid\n143\n', stderr);
});

test.serial('a server keeps its incoming and outgoing connections over ten migrations', async (t) => {
  const { status, stdout, stderr } = await lab.exec('head', ['sh', '-c', script('published.sh')]);
  t.is(status, 0, `${stdout}${stderr}`);
  t.is(stdout.match(/ moved from \w+ to \w+: /g)?.length, 10, stdout);
  t.regex(stdout, /^all answered\ncalled by home, once\nthe port is free again\nlistens on 127\.0\.0\.1:8080$/m);
});

test.serial('a remote job resolves a name that only home knows, also after a migration', async (t) => {
  const { stdout, stderr } = await lab.exec('head', ['sh', '-c', script('names.sh')]);
  const found = withoutMoves(stdout.trim().split('\n')).map((line) => line.split(/ +/).join(' '));
  t.deepEqual(found, ['10.9.8.7 renders.lan', '10.9.8.7 renders.lan'], stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
