// The gate's cluster: a head and two nodes join, run jobs, migrate them, balance them and survive a power cut.
import test from 'ava';
import { withoutMoves } from '../helpers/job-output.ts';
import { jobFile, script } from '../helpers/job-scripts.ts';
import { onlyJob } from '../helpers/jobs-room.ts';
import { lastSeq, movesAfter } from '../helpers/lab-events.ts';
import { labLikeARoom, testNothingLeftBehind } from '../helpers/lab-fixtures.ts';
import { endLoops, startLoops } from '../helpers/loops.ts';
import { expectRightAfterResume, expectWholeAfterPrecopy } from '../helpers/migration-checks.ts';

// The head and n1 are alike. n2 has no AVX and no XSAVE, so jobs are adapted and guarded there.
const CPUS = ['head=IvyBridge', 'n1=IvyBridge', 'n2=Westmere,+rdrand'];
const { lab, disks } = labLikeARoom('ext4', ...CPUS.flatMap((cpu) => ['--cpu', cpu]));
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a head and two nodes see each other, and showmap lists all three', async (t) => {
  for (const name of ['head', 'n1', 'n2']) {
    await lab.settle(name, ['head alive', 'n1 alive', 'n2 alive']);
    const map = (await lab.on(name, 'showmap')).split('\n').filter((line) => line.startsWith('0x'));
    t.is(map.length, 3, map.join('\n'));
  }
});

test.serial(
  'a job on a node has the host name, user, directory and input of home, and returns its exit status',
  async (t) => {
    const command =
      "cd /usr/share; echo 'a line' >/tmp/in; plumpos run --on n2 -- sh -c 'hostname; id; pwd; cat; exit 7' </tmp/in";
    const { status, stdout, stderr } = await asAlice(command);
    t.is(status, 7, stderr);
    t.is(stdout, 'head\nuid=1000(alice) gid=1000(alice) groups=1000(alice)\n/usr/share\na line\n');
  },
);

test.serial(
  'memory, semaphores, queues, files, locks, sockets, timers and child processes migrate with a job',
  async (t) => {
    await lab.ok('copy', jobFile('kinds.py'), 'head:/home/alice/kinds.py');
    const { status, stdout, stderr } = await asAlice(script('kinds.sh'));
    t.is(status, 0, `${stdout}${stderr}`);
    const lines = stdout.trim().split('\n');
    t.deepEqual(withoutMoves(lines), ['holds 22', 'looked 0', 'looked 1', 'looked 2', 'looked 3'], stderr);
    t.is(lines.length, 3 + 5, 'three moves');
  },
);

test.serial('the threads of a job lose no change while it migrates to and from a node with two CPUs', async (t) => {
  t.is(await lab.on('n1', 'nproc'), '2');
  await expectWholeAfterPrecopy(t, lab, { program: 'threads', megabytes: 24, targets: ['n1', 'n2'] });
});

test.serial('a job resumes from its checkpoint on another member', (t) => expectRightAfterResume(t, lab, 'head'));

// The members have five CPUs, so five loops need both nodes.
test.serial('five loops started at home spread to the nodes by themselves, and each result is right', async (t) => {
  const seq = await lastSeq(lab);
  await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
  await lab.answer('head', '/v1/ctl', { body: { stay: false } });
  t.teardown(() => lab.answer('head', '/v1/ctl', { body: { stay: true } }));
  const output = startLoops(lab, 5, '--home');
  t.teardown(() => endLoops(lab));
  await lab.until(
    () => movesAfter(lab, seq),
    (moves) => ['n1', 'n2'].every((name) => moves.some(({ fields }) => fields['to'] === name)),
    300,
  );
  await endLoops(lab);
  t.is(await output, 'whole\n'.repeat(5));
  t.deepEqual([...new Set((await movesAfter(lab, seq)).map(({ fields }) => fields['why']))], ['load']);
});

test.serial(
  'with auto on, five plain awk loops spread to the nodes and end with the right output and status',
  async (t) => {
    const seq = await lastSeq(lab);
    await lab.answer('head', '/v1/ctl', { body: { stay: false } });
    t.teardown(() => lab.answer('head', '/v1/ctl', { body: { stay: true } }));
    const loops = asAlice(script('plain-loops.sh'));
    t.teardown(() => asAlice('touch plain-over'));
    await lab.until(
      () => movesAfter(lab, seq),
      (moves) => ['n1', 'n2'].every((name) => moves.some(({ fields }) => fields['to'] === name)),
      300,
    );
    await asAlice('touch plain-over');
    const { stdout, stderr } = await loops;
    t.is(stdout, '1 whole\n2 whole\n3 whole\n4 whole\n5 whole\n', stderr);
  },
);

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('a job ends with status 125 and names its host when that host loses power', async (t) => {
  const program = "plumpos run --on n1 --lost-ttl 5s -- sh -c 'echo begun; exec sleep 1000'";
  const job = asAlice(`mkfifo pipe; cat pipe >told & ${program} >pipe; status=$?; wait; cat told; exit $status`);
  t.is((await onlyJob(lab, 60))?.host, 'n1');
  // The output must have left the host before the power cut, or it would be lost with it.
  await lab.until(
    async () => (await asAlice('cat told')).stdout,
    (told) => told !== '',
    60,
  );
  await lab.ok('kill', 'n1');
  const { status, stdout, stderr } = await job;
  t.is(status, 125, stderr);
  t.is(stdout, 'begun\n');
  t.regex(stderr, /n1/);
  t.is((await asAlice('plumpos ps --json')).stdout.trim(), '[]');
});

test.serial('no byte has changed on the disks of the nodes', async (t) => {
  t.deepEqual(await disks().changed(), []);
});
