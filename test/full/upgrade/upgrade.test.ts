// A head of the release 1f9c6b28 is upgraded, keeps what it has stored, and answers with the same fields.
import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { checkpointSteps } from '../../helpers/policy/checkpoint-steps.ts';
import { fieldsOf } from '../../helpers/common/json-fields.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { aliceRuns } from '../../helpers/jobs/migration-checks.ts';
import { releasedHead } from '../../helpers/tools/released-head.ts';

const ROUTES = `status nodes speed ctl members/ctl shares queue places checkpoints auto history/jobs
  history/marks`.split(/\s+/);
const BATCH = 'plumpos batch --joblog batch.log --resume echo :::';

const lab = new LabUnderTest();
const alice = (command: string) => aliceRuns(lab, command);
const { install, step, save } = checkpointSteps(lab);
const ask = (route: string) => lab.answer('head', `/v1/${route}`, { user: 'alice' });

/** The fields of the answers about a running job, of which this takes a checkpoint. */
async function fieldsOfAnswers(): Promise<string[]> {
  const fields = fieldsOf(await save(), 'checkpoint');
  for (const route of ROUTES) fields.push(...fieldsOf(await ask(route), route));
  // The CPU use of a job is known from its host's second report on.
  const readJobs = async () => fieldsOf(await ask('jobs'), 'jobs');
  return [...fields, ...(await lab.until(readJobs, (names) => names.includes('jobs[].cpuPercent: number')))];
}

async function recordedJobs(): Promise<string[]> {
  const records = (await ask('history/jobs')) as { job: string; since: number; command: string }[];
  return records.map(({ job, since, command }) => `${job} ${since} ${command}`);
}

async function join(archive: string): Promise<void> {
  lab.hangUp();
  await lab.ok('copy', archive, 'head:/root/head.tar.zst');
  const commands = `cd /root; tar -xf head.tar.zst; rm head.tar.zst
    [ -e cluster.key ] || plumpos/bin/plumpos key new
    plumpos/bin/plumpos join --wait 300; rm -r plumpos`;
  await lab.on('head', 'sh', '-ec', commands);
}

let released: { id: string; fields: string[]; shares: unknown; history: string[] };

test.before(async () => {
  const archive = await releasedHead('1f9c6b28');
  await lab.up('0', '--head', '--no-join', '--memory', 'head=1536');
  await join(archive);
  await install();
  await lab.on('head', 'plumpos', 'share', '--read-only', '/usr/share');
  await alice(`plumpos auto on; plumpos mark start; ${BATCH} a 'b c'`);
  await step('start --home');
  const fields = await fieldsOfAnswers();
  const { id } = await save('--stop');
  await step('ended');
  released = { id, fields, shares: await ask('shares'), history: await recordedJobs() };
  await join(path.join(finalFolder, 'head.tar.zst'));
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('the shares, the auto switch and the history are kept', async (t) => {
  t.deepEqual(await ask('shares'), released.shares);
  t.like(await ask('auto'), { on: true });
  t.true(released.history.length > 0);
  t.deepEqual(await recordedJobs(), released.history);
});

test.serial("a batch continues the release's job log", async (t) => {
  t.is(await alice(`${BATCH} a 'b c' d`), 'd');
});

test.serial("the release's checkpoint resumes with a notice, and the answers have the release's fields", async (t) => {
  await step(`resume ${released.id}`);
  const fields = await fieldsOfAnswers();
  const notice = 'plumpos resume: an earlier release wrote this checkpoint, so its files cannot be checked';
  t.regex(await step('finish'), new RegExp(`^status 0\nthe output is right\n[^]*${notice}`));
  t.deepEqual(
    released.fields.filter((field) => !fields.includes(field)),
    [],
  );
});
