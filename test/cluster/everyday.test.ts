// The gate's cluster: a head and two nodes join, run jobs, migrate them, balance them and survive a power cut.
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { killAgent } from '../helpers/agents.ts';
import { expectAsAtHome } from '../helpers/as-at-home.ts';
import { WORST } from '../helpers/faulty-move/worst.ts';
import { testWorstCase } from '../helpers/faulty-move/worst-test.ts';
import { withoutMoves, COUNTER, expectedCounterOutput } from '../helpers/job-output.ts';
import { inPython, jobFile, script } from '../helpers/job-scripts.ts';
import { onlyJob } from '../helpers/jobs-room.ts';
import { lastSeq, movesAfter } from '../helpers/lab-events.ts';
import { labForJobs, testNothingLeftBehind } from '../helpers/lab-fixtures.ts';
import { endLoops, startLoops } from '../helpers/loops.ts';
import { migratePipeline } from '../helpers/plain-lab.ts';

const { lab, disks } = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a head and two nodes see each other, and showmap lists all three', async (t) => {
  for (const name of ['head', 'n1', 'n2']) {
    await lab.settle(name, ['head alive', 'n1 alive', 'n2 alive']);
    const map = (await lab.on(name, 'showmap')).split('\n').filter((line) => line.startsWith('0x'));
    t.is(map.length, 3, map.join('\n'));
  }
});

test.serial("a home's first jobs on a node all start when they arrive at the same time", async (t) => {
  const { stdout, stderr } = await asAlice('for i in 1 2 3 4; do plumpos run --on n1 echo there & done; wait');
  t.is(stdout, 'there\n'.repeat(4), stderr);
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

test.serial('a job on warm mounts sees every change that was made at home before its start', async (t) => {
  const { stdout, stderr } = await asAlice(script('warm.sh'));
  t.is(stdout, 'all seen\n', stderr);
});

test.serial("root's jobs stay at home, and --on another member is refused", async (t) => {
  const away = await lab.exec('head', ['plumpos', 'run', '--on', 'n2', '--', 'id']);
  t.is(away.status, 125);
  t.is(away.stderr, "plumpos run: root's programs stay at home (runuser -u NAME -- plumpos run …)\n");
  t.is(await lab.on('head', 'plumpos', 'run', '--', 'id', '-u'), '0');
});

test.serial('a node runs programs and libraries that only the head has', async (t) => {
  const { status, stdout, stderr } = await asAlice(script('own-library.sh'));
  t.is(status, 0, stderr);
  t.is(stdout, '42\n42\n42\ncompiled\n');
  t.is(
    (await lab.exec('n1', ['sh', '-c', 'type python3 perl gcc'])).status,
    127,
    'the node itself has none of these programs',
  );
});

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

test.serial("a desktop login's job keeps its descriptors, home's services and its background process", (t) =>
  expectAsAtHome(t, lab, 'links', [
    'status 3',
    'echo one',
    'echo two',
    'The agent has no identities.',
    'kept',
    'echo one',
    'echo two',
    'background',
  ]),
);

/** The resident memory of each process, in kB. The peak would be that of CRIU, which turns into the restored task. */
async function resident(name: string, pids: string): Promise<readonly number[]> {
  const text = await lab.on(name, 'sh', '-c', `for pid in ${pids}; do cat /proc/$pid/status; done`);
  return [...text.matchAll(/^VmRSS:\s+(\d+) kB$/gm)].map(([, kilobytes]) => Number(kilobytes));
}

// `plumpos soak work` runs the same script with 1,000 MB and 20 migrations.
// The number is even, so the job ends on n1, where its memory is read.
const MOVES = 4;
const STREAM_BYTES = 16_000_000;

/** Lists the job's pid 1 on this node, and the parent that a restored job has above it. */
const FIRST = "$(grep -l '^NSpid:.*[0-9][[:space:]]1$' /proc/[0-9]*/status | grep -o '[0-9][0-9]*')";

test.serial(
  'a stream through a migrating job arrives whole, and deputy, shim and relay each use less than 1 MB',
  async (t) => {
    const stream = asAlice(`rm -f sent over; ${inPython('stream.py', STREAM_BYTES, MOVES)}`);
    await lab.on('head', 'sh', '-c', 'until [ -e /home/alice/sent ]; do sleep 0.5; done');
    const pid = (await onlyJob(lab, 60))?.pid;
    const seen = [await resident('head', `${pid} $(pidof relay)`), await resident('n1', `${FIRST} $(pidof relay)`)];
    await lab.on('head', 'touch', '/home/alice/over');
    const { stdout, stderr } = await stream;
    t.is(stdout, `0 ${STREAM_BYTES} same\n`, stderr);
    t.is(stderr.match(/ moved from n\d to n\d: /g)?.length, MOVES, stderr);
    t.deepEqual(
      seen.map((there) => there.length),
      [2, 3],
      'every process was found',
    );
    for (const size of seen.flat()) t.true(size < 1024, `${size} kB`);
  },
);

test.serial('a guest can neither see nor change anything of its host', async (t) => {
  const [n2] = (await lab.nodes('head')).filter(({ name }) => name === 'n2');
  await lab.ok('copy', jobFile('guest.py'), 'head:/home/alice/guest.py');
  const { status, stdout, stderr } = await asAlice(
    `plumpos run --on n2 -- python3 guest.py n2 ${n2?.overlay} ${n2?.addresses[0]} </dev/null`,
  );
  t.is(stdout, 'nothing more\n', stderr);
  t.is(status, 0);
});

test.serial('a job survives the death of both agents and five seconds without a link to its host', async (t) => {
  const job = asAlice(`rm -f over; plumpos run --on n2 -- ${COUNTER}`);
  t.is((await onlyJob(lab, 60))?.host, 'n2');
  await lab.on('head', 'sh', '-c', killAgent(true));
  await lab.on('n2', 'sh', '-c', killAgent(false));
  await lab.ok('cut', 'n2');
  await wait(5000);
  await lab.ok('mend');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await asAlice('touch over');
  const { status, stdout, stderr } = await job;
  t.is(stdout, expectedCounterOutput(stdout), stderr);
  t.is(status, 9, stderr);
});

test.serial('four loops started at home spread to the nodes by themselves, and each result is right', async (t) => {
  const seq = await lastSeq(lab);
  await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
  await lab.answer('head', '/v1/ctl', { body: { stay: false } });
  t.teardown(() => lab.answer('head', '/v1/ctl', { body: { stay: true } }));
  const output = startLoops(lab, 4, '--home');
  t.teardown(() => endLoops(lab));
  await lab.until(
    () => movesAfter(lab, seq),
    (moves) => ['n1', 'n2'].every((name) => moves.some(({ fields }) => fields['to'] === name)),
    300,
  );
  await endLoops(lab);
  t.is(await output, 'whole\n'.repeat(4));
  t.deepEqual([...new Set((await movesAfter(lab, seq)).map(({ fields }) => fields['why']))], ['load']);
});

test.serial(
  'with auto on, four plain awk loops spread to the nodes and end with the right output and status',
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
    t.is(stdout, '1 whole\n2 whole\n3 whole\n4 whole\n', stderr);
  },
);

test.serial('a process in a plain pipeline migrates on request, and its output is whole and in order', async (t) => {
  const { stdout, stderr } = await migratePipeline(lab, 'n1');
  t.is(stdout, 'end\nstatus 7\n', stderr);
});

test.serial('a batch runs on several members through the queue, and its results are whole and in order', async (t) => {
  await lab.ok('copy', jobFile('batch.sh'), 'head:/home/alice/batch.sh');
  const { stdout, stderr } = await asAlice('sh batch.sh');
  t.regex(stdout, /^1000000 2000000 3000000 4000000 5000000 6000000\nmembers: [23]\n$/, stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);

testWorstCase(lab, WORST.homeAgentKilled);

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
