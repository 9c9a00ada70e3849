// Jobs with checkpoints or retries outlive their hosts and their home, and their output has each line once.
import test from 'ava';
import type { CheckpointReport, CheckpointView } from '#runtime/model/checkpoint.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';
import { aliceRuns, giveAlice } from '../../helpers/migration-checks.ts';

const { lab } = labForJobs();
const RIGHT = 'status 0\nthe output is right';

const alice = (command: string) => aliceRuns(lab, command);
const step = (words: string) => alice(`timeout 200 bash checkpoint.sh ${words}`);
const checkpoints = async () => JSON.parse(await alice('plumpos checkpoint --list --json')) as CheckpointView[];
const save = async (options = '') =>
  JSON.parse(await alice(`plumpos checkpoint $(cat pid) --json ${options}`)) as CheckpointReport;

test.serial('a second checkpoint stores only the changes, and only its owner resumes it, once', async (t) => {
  await giveAlice(lab, 'steps.c', 'checkpoint.sh');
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

test.serial('a resume refuses a truncated result, continues a log, and restores memory that has moved', async (t) => {
  await giveAlice(lab, 'remap.c', 'resume-files.sh');
  const lines = (await alice('timeout 200 bash resume-files.sh')).split('\n');
  t.regex(lines[0] ?? '', /\/home\/alice\/result has shrunk from 7 to 0 bytes since the checkpoint/);
  t.deepEqual(lines.slice(1), ['status 125', 'status 0', 'before', 'ba', 'log begins', 'log ends']);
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
  t.is(await step('finish'), RIGHT);
});

/** A lab's head runs from RAM, so an archive stands in for its disk. */
async function powerCycleHead(...kept: string[]): Promise<void> {
  await lab.on('head', 'tar', '-C', '/', '-czf', '/tmp/disk.tgz', ...kept);
  await lab.ok('copy', 'head:/tmp/disk.tgz', lab.file('disk.tgz'));
  await lab.ok('kill', 'head');
  await lab.ok('start', 'head');
  await lab.ok('copy', lab.file('disk.tgz'), 'head:/tmp/disk.tgz');
  await lab.on('head', 'sh', '-c', 'tar -C / -xzf /tmp/disk.tgz && systemctl restart plumpos');
}

/** The job's files are on a file system of their own, because a copy from an archive would be another file. */
const mountKept = () =>
  lab.on(
    'head',
    'sh',
    '-ec',
    'modprobe loop; mkdir /home/alice/kept; mount -o loop /root/kept /home/alice/kept; chown alice: /home/alice/kept',
  );

test.serial('a job outlives a reboot of its home, and goes on in its output file', async (t) => {
  await lab.on('head', 'mke2fs', '-q', '-t', 'ext4', '/root/kept', '16M');
  await mountKept();
  // The program stops halfway until the file `open` exists.
  const program = '{ seq 150; until [ -e open ]; do sleep 1; done; seq 151 300; } | kept/steps 8 >kept/result';
  await alice(`cp steps kept; : >kept/result; plumpos run --home --detach sh -c '${program}' 2>&1 | cat >pid`);
  await alice("timeout 100 sh -c 'until [ $(wc -l <kept/result) = 150 ]; do sleep 1; done'");
  const { id } = await save();
  await powerCycleHead('var/lib/plumpos/checkpoints', 'root/kept');
  await mountKept();
  await alice(`touch open; timeout 200 plumpos resume ${id} </dev/null`);
  t.is(await alice('seq 300 | kept/steps 8 | cmp - kept/result && echo same'), 'same');
});
