// A remote job has home's files, services and streams, and outlives the agents.
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { killAgent } from '../../helpers/lab/agents.ts';
import { expectAsAtHome } from '../../helpers/jobs/as-at-home.ts';
import { WORST } from '../../helpers/jobs/faulty-move/worst.ts';
import { testWorstCase } from '../../helpers/jobs/faulty-move/worst-test.ts';
import { COUNTER, expectedCounterOutput } from '../../helpers/jobs/job-output.ts';
import { inPython, script } from '../../helpers/jobs/job-scripts.ts';
import { onlyJob } from '../../helpers/lab/jobs-room.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { migratePipeline } from '../../helpers/policy/plain-lab.ts';

const lab = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial('a job on warm mounts sees every change that was made at home before its start', async (t) => {
  const { stdout, stderr } = await asAlice(script('warm.sh'));
  t.is(stdout, 'all seen\n', stderr);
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

/** Lists the job's pid 1 on this node, and the parent that a restored job has above it. A `shim` waits in a lane. */
const FIRST = `$(grep -L '^Name:.shim$' $(grep -l '^NSpid:.*[0-9][[:space:]]1$' /proc/[0-9]*/status) | grep -o '[0-9][0-9]*')`;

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

test.serial('a process in a plain pipeline migrates on request, and its output is whole and in order', async (t) => {
  const { stdout, stderr } = await migratePipeline(lab, 'n1');
  t.is(stdout, 'end\nstatus 7\n', stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);

testWorstCase(lab, WORST.homeAgentKilled);
