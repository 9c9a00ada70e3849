// Hosts clean up after lost homes, and root on a host gains nothing at home.
import test from 'ava';
import { settled } from '../../helpers/jobs/faulty-move/blows.ts';
import { COUNTER, expectedCounterOutput } from '../../helpers/jobs/job-output.ts';
import { jobFile, script } from '../../helpers/jobs/job-scripts.ts';
import { migrate, onlyJob } from '../../helpers/lab/jobs-room.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { leftOver } from '../../helpers/lab/left-over.ts';
import { untilCreated } from '../../helpers/lab/until-created.ts';

const lab = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a host kills a guest whose home is lost, even when the guest has unsaved writes', async (t) => {
  await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 10 } });
  const program = 'open F, q(>orphan); syswrite F, q(words) while sleep 1';
  const job = asAlice(`plumpos run --on n2 --lost-ttl 5s perl -e '${program}'`);
  try {
    await untilCreated(lab, 'orphan', job);
  } finally {
    await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 259_200 } });
  }
  await lab.ok('cut', 'n2');
  const left = await leftOver(lab, { nodes: ['n2'] });
  await lab.ok('mend');
  t.deepEqual(left, []);
  t.is((await job).status, 125);
  await settled(lab);
  t.deepEqual(await leftOver(lab, { home: 'head', nodes: [] }), []);
  t.is((await asAlice('plumpos run --on n2 hostname')).stdout, 'head\n', 'the host accepts jobs from that home again');
});

test.serial(
  "root on a node has only the job owner's rights at home, and none after home fences the node",
  async (t) => {
    await asAlice('echo mine >own; echo unread >unread');
    await lab.on(
      'head',
      'sh',
      '-c',
      'umask 077; echo his >/home/bob/secret; chown bob: /home/bob/secret; chmod 700 /home/bob',
    );
    const job = asAlice('plumpos run --on n1 --lost-ttl 5s sleep 1000');
    t.is((await onlyJob(lab, 60))?.host, 'n1');
    t.is(await lab.on('n1', 'sh', '-c', script('rogue.sh')), 'mine\nnothing more');
    await lab.ok('cut', 'n1');
    t.is((await job).status, 125);
    await lab.ok('mend');
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
    t.is(await lab.on('n1', 'sh', '-c', `GONE=1; ${script('rogue.sh')}`), 'nothing more');
    t.deepEqual(await leftOver(lab, { home: 'head', nodes: ['n1'] }), []);
    t.is((await asAlice('cat own')).stdout, 'mine\n');
  },
);

test.serial("a symbolic link swapped in before a migration does not reach the target's own files", async (t) => {
  await lab.ok('copy', jobFile('led-away.py'), 'head:/home/alice/led-away.py');
  const changed = () => lab.on('n1', 'stat', '-c', '%z', '/etc');
  const before = await changed();
  const job = asAlice('rm -rf led held stop; plumpos run --home python3 led-away.py');
  const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
  await untilCreated(lab, 'held', job, 60);
  await asAlice('rmdir led; ln -s /proc/1/root/etc led');
  const { stderr } = await migrate(lab, pid, 'n1');
  t.is(await changed(), before, stderr);
  await asAlice('rm led; touch stop');
  t.is((await job).stdout, 'mine\n');
});

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('the power button of a node migrates its guests away first', async (t) => {
  const job = asAlice(`rm -f over; plumpos run --home -- ${COUNTER}`);
  t.is((await onlyJob(lab, 60))?.host, 'head');
  t.regex((await asAlice(`plumpos migrate ${(await onlyJob(lab, 60))?.pid} n2`)).stdout, / moved from head to n2: /);
  await lab.ok('off', 'n2');
  await asAlice('touch over');
  const { status, stdout, stderr } = await job;
  t.is(stdout, expectedCounterOutput(stdout), stderr);
  t.is(status, 9, stderr);
});
