// Jobs with checkpoints or retries outlive their hosts, and their output has each line once.
import test from 'ava';
import { checkpointSteps, RIGHT_FRAMES, RIGHT_OUTPUT } from '../../helpers/policy/checkpoint-steps.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';

const lab = labForJobs();
const { install, step, frames, save, stored } = checkpointSteps(lab);
const alice = (command: string) => aliceRuns(lab, command);

test.serial('only its owner resumes a checkpoint, and only once', async (t) => {
  await install();
  await step('start --on n1');
  const { id } = await save();
  t.regex((await lab.as('head', 'alice', `plumpos resume ${id}`)).stderr, /it still runs as job \d+/);
  await save('--stop');
  t.is(await step('ended'), 'status 75');
  t.regex((await lab.exec('head', ['plumpos', 'resume', id])).stderr, /is not yours/);
  await step(`resume ${id} --on n2`);
  t.is(await step('finish'), RIGHT_OUTPUT);
  t.deepEqual(await lab.poll(stored, (all) => all.length === 0), []);
});

test.serial('a resume refuses a truncated result, continues a log, and restores memory that has moved', async (t) => {
  await giveAlice(lab, 'remap.c', 'resume-files.sh');
  const lines = (await alice('timeout 200 bash resume-files.sh')).split('\n');
  t.regex(lines[0] ?? '', /\/home\/alice\/result has shrunk from 7 to 0 bytes since the checkpoint/);
  t.deepEqual(lines.slice(1), ['status 125', 'status 0', 'before', 'ba', 'log begins', 'log ends']);
});

test.serial(
  'a resume refuses an input that was edited, unless it is told to go on, and takes one that has grown',
  async (t) => {
    await giveAlice(lab, 'resume-inputs.sh');
    const refusal = [
      "/home/alice/resume-inputs/input was edited since the checkpoint; 'plumpos resume --edited-input",
      'status 125',
    ];
    const expected = [refusal, refusal, 'status 0', refusal, 'status 0', 'one TWO', 'one two'].flat();
    t.deepEqual((await alice('timeout 200 bash resume-inputs.sh')).split('\n'), expected);
  },
);

test.serial('a job that appends to an output and renames it resumes three times from one checkpoint', async (t) => {
  await giveAlice(lab, 'frames.sh');
  await frames('start append --on n1');
  const { id } = await save();
  for (const progress of ['rename', 'write', 'rename']) {
    await frames(progress);
    await frames('kill');
    await frames(`resume ${id}`);
  }
  t.is(await frames('finish'), RIGHT_FRAMES);
});

test.serial('the list and a resume name a renamed output for as long as it is edited', async (t) => {
  await frames('start write --home');
  const { id } = await save();
  await frames('rename');
  await frames('kill');
  await alice('cp -p frames/out/f0 f0.saved; printf A 1<>frames/out/f0');
  const before = await frames('files');
  t.regex(
    await alice('plumpos checkpoint --list'),
    new RegExp(`${id}: cannot be resumed: .* has also changed .*/f0 since`),
  );
  t.regex(await alice(`plumpos resume ${id} 2>&1; echo $?`), /has also changed \S+\/f0 since.*\n125$/s);
  t.is(await frames('files'), before);
  await alice('cp -p f0.saved frames/out/f0');
  t.notRegex(await alice('plumpos checkpoint --list'), new RegExp(`${id}:`));
  await frames(`resume ${id}`);
  t.is(await frames('finish'), RIGHT_FRAMES);
});

test.serial('a job that has renamed its output resumes by itself when its host is cut off', async (t) => {
  await frames('start write --on n1,n2 --checkpoint 1h --lost-ttl 10s');
  await save();
  await frames('rename');
  await lab.ok('cut', await step('field host ps'));
  t.is(await frames('finish'), RIGHT_FRAMES);
  await lab.ok('mend');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

test.serial('a job whose stdin was reset before its checkpoint fails after the resume', async (t) => {
  await giveAlice(lab, 'resume-reset.py');
  t.regex(
    await alice('timeout 200 python3 resume-reset.py'),
    /^two\nplumpos run: could not read all input of the job: Connection reset by peer\n.*\nstatus 1$/m,
  );
});

test.serial('a job with --retries starts again when its host is cut off, and repeats no output', async (t) => {
  await step('start --on n1,n2 --retries 1 --lost-ttl 10s');
  await lab.ok('cut', await step('field host ps'));
  await step('lines 20');
  await lab.ok('mend');
  await step('lines 20');
  t.is(await step('finish'), RIGHT_OUTPUT);
  t.is((await lab.events('head')).filter(({ type }) => type === 'job.restarted').length, 1);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

// A node that has lost power stays fenced, so this check comes before the power cuts.
testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('a computing job whose node loses power twice ends with the right output, each line once', async (t) => {
  await step('start --on n1,n2 --checkpoint 20s --lost-ttl 15s');
  const hosts = [];
  while (hosts.length < 2) {
    hosts.push(await step('saved'));
    await lab.ok('kill', hosts.at(-1) as string);
  }
  await step('lines 20');
  t.deepEqual(hosts.toSorted(), ['n1', 'n2']);
  t.is(await step('finish'), RIGHT_OUTPUT);
});
