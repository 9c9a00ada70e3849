// Jobs with checkpoints or retries outlive their hosts and their home, and their output has each line once.
import test from 'ava';
import type { CheckpointReport, CheckpointView } from '#runtime/model/checkpoint.ts';
import { jobFile } from '../../helpers/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const { lab } = labForJobs();
const RIGHT = 'status 0\nthe output is right';

async function alice(command: string): Promise<string> {
  const { status, stdout, stderr } = await lab.as('head', 'alice', command);
  if (status !== 0) throw new Error(`'${command}' exited with ${status}: ${stdout}${stderr}`);
  return stdout.trim();
}

const step = (words: string) => alice(`timeout 200 bash checkpoint.sh ${words}`);
const checkpoints = async () => JSON.parse(await alice('plumpos checkpoint --list --json')) as CheckpointView[];
const save = async (options = '') =>
  JSON.parse(await alice(`plumpos checkpoint $(cat pid) --json ${options}`)) as CheckpointReport;

test.serial('a second checkpoint stores only the changes, and only its owner resumes it, once', async (t) => {
  for (const name of ['steps.c', 'checkpoint.sh']) await lab.ok('copy', jobFile(name), `head:/home/alice/${name}`);
  await step('start --on n1');
  const { id, writtenBytes } = await save();
  t.regex((await lab.as('head', 'alice', `plumpos resume ${id}`)).stderr, /it still runs as job \d+/);
  t.true((await save('--stop')).writtenBytes < writtenBytes / 2);
  t.is(await step('ended'), 'status 75');
  t.regex((await lab.exec('head', ['plumpos', 'resume', id])).stderr, /is not yours/);
  await step(`resume ${id} --on n2`);
  t.is(await step('finish'), RIGHT);
  t.deepEqual(await lab.poll(checkpoints, (all) => all.length === 0), []);
});

test.serial('a job with --retries starts again when its host is cut off, and repeats no output', async (t) => {
  await step('start --on n1,n2 --retries 1 --lost-ttl 10s');
  await lab.ok('cut', await step('field host ps'));
  await step('lines 20');
  await lab.ok('mend');
  await step('lines 20');
  t.is(await step('finish'), RIGHT);
  t.is((await lab.events('head')).filter(({ type }) => type === 'job.restarted').length, 1);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

test.serial('a computing job whose node loses power twice ends with the right output, each line once', async (t) => {
  await step('start --on n1,n2 --checkpoint 20s --lost-ttl 15s');
  const hosts = [];
  while (hosts.length < 2) {
    hosts.push(await step('saved'));
    await lab.ok('kill', hosts.at(-1) as string);
  }
  await step('lines 20');
  t.deepEqual(hosts.toSorted(), ['n1', 'n2']);
  t.is(await step('finish'), RIGHT);
});

test.serial('a job outlives a power cut of its home, and goes on in its output file', async (t) => {
  await alice('seq 300 >numbers');
  // The program stops halfway until the file `open` exists.
  const program = '{ head -n 150 numbers; until [ -e open ]; do sleep 1; done; tail -n 150 numbers; } | ./steps 24';
  await alice(`: >result; plumpos run --home --detach sh -c 'exec >result; ${program}' >/dev/null 2>&1`);
  await alice(
    'until [ $(wc -l <result) = 150 ]; do sleep 1; done; plumpos ps --json | grep -o \'"pid":[0-9]*\' | cut -d: -f2 >pid',
  );
  const { id } = await save();
  await lab.ok('kill', 'head');
  await lab.ok('start', 'head');
  await lab.until(
    () => checkpoints().catch(() => []),
    (all) => all.length === 1,
  );
  await alice(`touch open; timeout 200 plumpos resume ${id} </dev/null`);
  t.is(await alice('./steps 24 <numbers | cmp - result && echo same'), 'same');
});

testNothingLeftBehind(lab, []);
