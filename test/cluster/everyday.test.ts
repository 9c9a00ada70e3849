// A head and two nodes join, run jobs, migrate them, balance them and survive a power cut. They are virtual PCs, for the
// shipped kernel, unlike CPUs and disks.
import test from 'ava';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { expectKindsAfterMoves, testJobBasics } from '../helpers/jobs/job-basics.ts';
import { jobFile, script } from '../helpers/jobs/job-scripts.ts';
import { onlyJob } from '../helpers/lab/jobs-room.ts';
import { lastSeq, movesAfter } from '../helpers/lab/lab-events.ts';
import { labLikeARoom, testDisksUnchanged, testNothingLeftBehind } from '../helpers/lab/lab-fixtures.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { jobsOf, startLoops } from '../helpers/policy/loops.ts';
import { aliceRuns, expectWholeAfterPrecopy } from '../helpers/jobs/migration-checks.ts';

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

if (!CAN_RUN_NATIVE) testJobBasics(lab);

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

test.serial('memory, semaphores, queues, files, locks, sockets, timers and child processes migrate with a job', (t) =>
  expectKindsAfterMoves(t, lab, ['home', 'n1', 'n2', 'home']),
);

test.serial('the threads of a job lose no change while it migrates to and from a node with two CPUs', async (t) => {
  t.is(await lab.on('n1', 'nproc'), '2');
  await expectWholeAfterPrecopy(t, lab, { program: 'threads', megabytes: 24, targets: ['n1', 'n2'] });
});

// The members have five CPUs, and home has two. Three loops must therefore leave, including a plain process.
test.serial('jobs and plain awk loops spread to the nodes by themselves, and each result is right', async (t) => {
  const seq = await lastSeq(lab);
  await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
  await lab.answer('head', '/v1/ctl', { body: { stay: false } });
  t.teardown(() => lab.answer('head', '/v1/ctl', { body: { stay: true } }));
  const endAll = () => asAlice('touch go plain-over');
  t.teardown(endAll);
  const jobs = startLoops(lab, 2, '--home');
  const plain = asAlice(script('plain-loops.sh'));
  const untilAway = (isEnough: (away: readonly JobView[]) => boolean) =>
    lab.until(async () => (await jobsOf(lab)).filter(({ host }) => host !== 'head'), isEnough, 600);
  // Until auto is on, only the jobs can leave.
  await untilAway((away) => away.length > 0);
  await aliceRuns(lab, 'plumpos auto on');
  t.teardown(() => asAlice('plumpos auto off'));
  await untilAway((away) => away.length >= 3 && new Set(away.map(({ host }) => host)).size === 2);
  await endAll();
  t.is(await jobs, 'whole\n'.repeat(2));
  const { stdout, stderr } = await plain;
  t.is(stdout, '1 whole\n2 whole\n3 whole\n', stderr);
  t.deepEqual([...new Set((await movesAfter(lab, seq)).map(({ fields }) => fields['why']))], ['load']);
});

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

testDisksUnchanged(disks);
