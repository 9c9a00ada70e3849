// One home with as many jobs as 250 PCs with eight CPUs would run, and with more than it accepts.
import test from 'ava';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const JOBS = 2000;

const lab = new LabUnderTest();
const asAlice = (script: string) => lab.as('head', 'alice', script);
const countLines = async (file: string) => Number((await asAlice(`cat ${file} | wc -l`)).stdout);
const jobs = async () => (await lab.answer('head', '/v1/jobs')) as JobView[];

test.before(async () => {
  await lab.up('7', '--head', '--native', '--cpus', 'head=2');
  await lab.on('head', 'plumpos', 'ctl', 'set', 'jobs', '2400');
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('one home runs 2,000 sleeping jobs at once, each with an address of its own', async (t) => {
  const job = 'hostname -I >>addresses; exec sleep 3000';
  // Without --now, each job would hold a CPU until it is measured, and the test would take twice as long.
  const batch = asAlice(
    `echo $$ >pid; seq ${JOBS} >input; PLUMPOS_NOW=1 exec plumpos batch -j ${JOBS} '${job} # {}' <input`,
  );
  await lab.until(
    () => countLines('addresses'),
    (started) => started === JOBS,
    400,
  );
  t.is((await asAlice('sort -u addresses | wc -l')).stdout, `${JOBS}\n`);
  t.is((await jobs()).filter(({ state }) => state === 'running').length, JOBS);
  await lab.answer('head', '/v1/ctl', { body: { jobs: JOBS, queue: 0 } });
  const beyond = await asAlice('plumpos run true');
  t.is(beyond.status, 125);
  t.regex(beyond.stderr, /the queue is full/);
  await asAlice('kill $(cat pid)');
  await batch;
  await lab.until(jobs, (left) => left.length === 0);
});

test.serial('a limit above the maximum is refused, and the message names the maximum', async (t) => {
  const { status, stderr } = await lab.exec('head', ['plumpos', 'ctl', 'set', 'jobs', '4001']);
  t.not(status, 0);
  t.regex(stderr, /4000/);
});

testNothingLeftBehind(lab, ['n1', 'n7']);
