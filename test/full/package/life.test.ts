// A head is installed from plumpos.deb, upgraded, removed, installed again and purged.
import test from 'ava';
import type { CheckpointReport } from '#runtime/common/model/job/checkpoint.ts';
import { apt, DEB, headIsReady, newerPackage, packageState } from '../../helpers/tools/head-package.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';

const lab = new LabUnderTest();
const alice = (command: string) => aliceRuns(lab, command);
const root = (command: string) => lab.on('head', 'sh', '-c', command);
const step = (words: string) => alice(`timeout 300 bash checkpoint.sh ${words}`);
const agentPid = () => root('systemctl show --value -p MainPID plumpos');
const TRACES =
  'ls -d /usr/lib/plumpos /usr/local/bin/* /etc/systemd/system/plumpos* /run/plumpos /mfs /var/lib/plumpos';
const traces = () => root(`${TRACES} 2>/dev/null; true`);

let checkpoint: string;

test.before(async () => {
  await lab.up('0', '--head', '--no-join', '--memory', 'head=1536', '--cpus', 'head=2');
  await lab.ok('copy', DEB, 'head:/var/tmp/first.deb');
  await lab.ok('copy', await newerPackage(lab), 'head:/var/tmp/newer.deb');
  await giveAlice(lab, 'steps.c', 'checkpoint.sh');
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('apt installs the programs and starts nothing, and join makes the PC a head', async (t) => {
  const { status, stdout } = await apt(lab, 'install', '/var/tmp/first.deb');
  t.is(status, 0);
  t.regex(stdout, /sudo plumpos join/);
  t.is(await traces(), '/usr/lib/plumpos');
  t.regex(await alice('plumpos key new && sudo plumpos join --wait 300'), /^joined as head/m);
  t.regex(await alice('showmap'), /0x00c9/);
  await alice('plumpos mark kept');
});

test.serial(
  'an upgrade and a removal refuse while a job runs, and leave dpkg and the agent as they were',
  async (t) => {
    await step('start --home');
    const before = [await packageState(lab), await agentPid()];
    t.regex(before[0] ?? '', /^installed 7\S+$/);
    for (const [verb, ...args] of [
      ['upgrade', 'install', '/var/tmp/newer.deb'],
      ['remove', 'purge', 'plumpos'],
    ]) {
      const { status, stdout, stderr } = await apt(lab, ...args);
      t.not(status, 0);
      t.regex(stdout + stderr, new RegExp(`cannot ${verb} this head while jobs run.*\\s+job \\d+ .*steps`));
    }
    t.deepEqual([await packageState(lab), await agentPid()], before);
    await step('lines 3');
    checkpoint = (JSON.parse(await alice('plumpos checkpoint $(cat pid) --json --stop')) as CheckpointReport).id;
    await step('ended');
  },
);

test.serial('an upgrade restarts the agent', async (t) => {
  const before = await agentPid();
  t.like(await apt(lab, 'install', '/var/tmp/newer.deb'), { status: 0 });
  await headIsReady(lab);
  t.not(await agentPid(), before);
  t.is(await root('ls /usr/lib/plumpos/newer'), '/usr/lib/plumpos/newer');
});

test.serial('a removal keeps only the state, and after a new installation the checkpoint resumes', async (t) => {
  t.like(await apt(lab, 'remove', 'plumpos'), { status: 0 });
  t.is(await traces(), '/var/lib/plumpos');
  t.like(await apt(lab, 'install', '/var/tmp/newer.deb'), { status: 0 });
  await headIsReady(lab);
  t.like(await lab.answer('head', '/v1/history/marks'), [{ text: 'kept' }]);
  await step(`resume ${checkpoint}`);
  t.is(await step('finish'), 'status 0\nthe output is right');
});

test.serial('a purge deletes the key, the history and the checkpoints', async (t) => {
  t.like(await apt(lab, 'purge', 'plumpos'), { status: 0 });
  t.is(await traces(), '');
});
