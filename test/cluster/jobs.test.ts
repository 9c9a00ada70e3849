import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { killAgent } from '../helpers/agents.ts';
import { agentsThatFail } from '../helpers/faulty-move/blows.ts';
import { playTogether } from '../helpers/faulty-move/play.ts';
import { judge } from '../helpers/faulty-move/verdict.ts';
import { WORST } from '../helpers/faulty-move/worst.ts';
import { inPython, jobFile, script } from '../helpers/job-scripts.ts';
import { disksForHome, onlyJob, randomAddresses, upForJobs } from '../helpers/jobs-room.ts';
import { LabUnderTest } from '../helpers/lab.ts';
import { leftOver } from '../helpers/left-over.ts';
import { NodeDisks } from '../helpers/node-disks.ts';
import { upstreamTarball } from '../helpers/upstream-tarball.ts';
import { hostTests } from './jobs/host-tests.ts';
import { hostileTests } from './jobs/hostile-tests.ts';
import { refusedMoveTests } from './jobs/refused-move-tests.ts';

const lab = new LabUnderTest();
/** Of the PCs that are nodes here. */
let disks: NodeDisks | undefined;

test.before(async () => {
  disks = await NodeDisks.make(['n1', 'n2']);
  await upForJobs(lab, ['n1', 'n2'], ...disks.options);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
});

test.after.always(() => lab[Symbol.asyncDispose]().then(() => disks?.[Symbol.asyncDispose]()));

function asAlice(text: string) {
  return lab.as('head', 'alice', text);
}

const jobThere = () => onlyJob(lab, 60);

/** The words of `plumpos migrate` among what it printed, and the others. */
const withMoves = (lines: readonly string[]) => lines.filter((line) => line.includes(' moved from '));
const withoutMoves = (lines: readonly string[]) => lines.filter((line) => !line.includes(' moved from '));

test.serial('the first programs of a home on a node all start, though they come at the same time', async (t) => {
  const { stdout, stderr } = await asAlice('for i in 1 2 3 4; do plumpos run --on n1 echo there & done; wait');
  t.is(stdout, 'there\n'.repeat(4), stderr);
});

test.serial('a program on another node has the host name, user, folder, input and status of home', async (t) => {
  const command =
    "cd /usr/share; echo 'a line' >/tmp/in; plumpos run --on n2 -- sh -c 'hostname; id; pwd; cat; exit 7' </tmp/in";
  const { status, stdout, stderr } = await asAlice(command);
  t.is(status, 7, stderr);
  t.is(stdout, 'head\nuid=1000(alice) gid=1000(alice) groups=1000(alice)\n/usr/share\na line\n');
});

test.serial("root's programs stay at home, and say so where they were to go elsewhere", async (t) => {
  const away = await lab.exec('head', ['plumpos', 'run', '--on', 'n2', '--', 'id']);
  t.is(away.status, 125);
  t.is(away.stderr, "plumpos run: root's programs stay at home (runuser -u NAME -- plumpos run …)\n");
  t.is(await lab.on('head', 'plumpos', 'run', '--', 'id', '-u'), '0');
});

test.serial('a program that takes more memory than it may is killed where it is, and home says why', async (t) => {
  const { status } = await asAlice('plumpos run --on n1 --mem 48M tail /dev/zero');
  t.is(status, 137);
  const events = () => lab.on('head', 'plumpos', 'events');
  const told = (text: string) => /job \d+.*: its memory was used up, and the kernel killed it/.test(text);
  t.true(told(await lab.until(events, told, 10)));
});

test.serial("a node runs the head's programs, which it has not, one built there with its own library", async (t) => {
  const { status, stdout, stderr } = await asAlice(script('own-library.sh'));
  t.is(status, 0, stderr);
  t.is(stdout, '42\n42\n42\ncompiled\n');
  t.is((await lab.exec('n1', ['sh', '-c', 'type python3 perl gcc'])).status, 127, 'a node has them');
});

test.serial(
  'what a program elsewhere wrote through a mapping is at home when it ends, and when it is killed',
  async (t) => {
    await lab.ok('copy', jobFile('mapped.c'), 'head:/home/alice/mapped.c');
    const { status, stdout, stderr } = await asAlice(script('mapped.sh'));
    t.is(status, 0, stderr);
    t.is(stdout, 'written\nwritten\n');
  },
);

/** What each of them has in RAM, in kB; the most it ever had would be CRIU's, which becomes what it restores. @param pids of a shell */
async function resident(name: string, pids: string): Promise<readonly number[]> {
  const text = await lab.on(name, 'sh', '-c', `for pid in ${pids}; do cat /proc/$pid/status; done`);
  return [...text.matchAll(/^VmRSS:\s+(\d+) kB$/gm)].map(([, kilobytes]) => Number(kilobytes));
}

const MOVES = 20;
const STREAM_BYTES = 256_000_000;

/** The pid 1 of the job on this node, and the process above it that a job has where it was restored. */
const FIRST = "$(grep -l '^NSpid:.*[0-9][[:space:]]1$' /proc/[0-9]*/status | grep -o '[0-9][0-9]*')";

test.serial(
  'what goes through a program that is moved twenty times comes back whole, and what it passes needs less than 1 MB of memory',
  async (t) => {
    const stream = asAlice(`rm -f sent over; ${inPython('stream.py', STREAM_BYTES, MOVES)}`);
    await lab.on('head', 'sh', '-c', 'until [ -e /home/alice/sent ]; do sleep 0.5; done');
    const pid = (await jobThere())?.pid;
    const seen = [await resident('head', `${pid} $(pidof relay)`), await resident('n1', `${FIRST} $(pidof relay)`)];
    await lab.on('head', 'touch', '/home/alice/over');
    const { stdout, stderr } = await stream;
    t.is(stdout, `0 ${STREAM_BYTES} same\n`, stderr);
    t.is(stderr.match(/ moved from n\d to n\d: /g)?.length, MOVES, stderr);
    t.deepEqual(
      seen.map((there) => there.length),
      [2, 3],
      'all are there',
    );
    for (const one of seen.flat()) t.true(one < 1024, `${one} kB`);
  },
);

test.serial('the pid that a program elsewhere writes down is good at home', async (t) => {
  const { stdout, stderr } = await asAlice(script('own-pid.sh'));
  t.is(stdout, 'same pid\n143\n', stderr);
});

test.serial(
  'awk, perl, python3, Node.js, threads and a tree move from home to n1, n2 and home again, and go on',
  async (t) => {
    await using _ = await randomAddresses(lab);
    const { status, stdout, stderr } = await asAlice(script('round-trip.sh'));
    t.is(status, 0, stderr);
    const lines = stdout.trim().split('\n');
    t.deepEqual(
      withoutMoves(lines),
      [
        'awk start',
        'awk whole',
        'status 5',
        'perl start',
        'perl whole',
        'status 6',
        'python start',
        'python whole',
        'status 7',
        'node start',
        'node whole',
        'status 8',
        'threads start',
        'threads whole',
        'status 9',
        'tree whole',
        'status 0',
      ],
      stderr,
    );
    for (const [from, to] of [
      ['head', 'n1'],
      ['n1', 'n2'],
      ['n2', 'head'],
    ])
      t.is(lines.filter((line) => line.includes(` moved from ${from} to ${to}: `)).length, 6, `${from} to ${to}`);
    const frozen = withMoves(lines).map((line) => Number(/CRIU froze it for (\d+) ms/.exec(line)?.[1]));
    t.true(
      frozen.every((ms) => ms > 0),
      `${frozen}`,
    );
  },
);

test.serial(
  'memory, semaphores and queues, files, locks, sockets, timers and children of a program move with it',
  async (t) => {
    await lab.ok('copy', jobFile('kinds.py'), 'head:/home/alice/kinds.py');
    const { status, stdout, stderr } = await asAlice(script('kinds.sh'));
    t.is(status, 0, `${stdout}${stderr}`);
    const lines = stdout.trim().split('\n');
    t.deepEqual(withoutMoves(lines), ['holds 22', 'looked 0', 'looked 1', 'looked 2', 'looked 3'], stderr);
    t.is(lines.length, 3 + 5, 'three moves');
  },
);

test.serial('a shell on another node is worked with in a terminal, and is moved meanwhile', async (t) => {
  const { status, stdout, stderr } = await asAlice(script('in-terminal.sh'));
  t.is(status, 0, `${stdout}${stderr}`);
  t.regex(stdout, /^count whole\nfine\n$/m);
});

test.serial('nobody outside notices that a server, which calls out itself, is moved ten times', async (t) => {
  const { status, stdout, stderr } = await lab.exec('head', ['sh', '-c', script('published.sh')]);
  t.is(status, 0, `${stdout}${stderr}`);
  t.is(stdout.match(/ moved from \w+ to \w+: /g)?.length, 10, stdout);
  t.regex(stdout, /^all answered\ncalled by home, once\nthe port is free again\nlistens on 127\.0\.0\.1:8080$/m);
});

test.serial(
  'a name that only home itself can look up is found by a program elsewhere, after a move, too',
  async (t) => {
    const { stdout, stderr } = await lab.exec('head', ['sh', '-c', script('names.sh')]);
    const found = withoutMoves(stdout.trim().split('\n')).map((line) => line.split(/ +/).join(' '));
    t.deepEqual(found, ['10.9.8.7 renders.lan', '10.9.8.7 renders.lan'], stderr);
  },
);

test.serial('a program that moves keeps its files on other disks and in memory of home', async (t) => {
  await disksForHome(lab);
  const { status, stdout, stderr } = await lab.exec('head', ['sh', '-c', script('mounts.sh')]);
  t.is(status, 0, `${stdout}${stderr}`);
  t.deepEqual(
    withoutMoves(stdout.trim().split('\n')),
    [
      'foreign takes nothing before',
      'hers',
      'stick written out',
      'stick needs its folder no more',
      'foreign takes nothing after',
      ...['disk', 'tree', 'mémoire'].map((name) => `${name} is a file system of its own`),
      ...['disk', 'tree', 'tree/sub', 'mémoire'].map((name) => `${name} whole`),
    ],
    stderr,
  );
});

hostTests(lab);

test.serial('a build with a shell that places each command makes the same objects, on all machines', async (t) => {
  await lab.ok('copy', await upstreamTarball('lua5.4'), 'head:/home/alice/lua.tar');
  const { status, stdout, stderr } = await asAlice(script('make.sh'));
  t.is(status, 0, stderr);
  t.is(stdout, 'the same objects: 34\n3\n', stderr);
});

test.serial('no job leaves anything behind on any machine', async (t) => {
  t.deepEqual(await leftOver(lab, { home: 'head', nodes: ['n1', 'n2'] }), []);
});

/** Counts its seconds until alice says that it is over, and tells at the end how many there were. */
const COUNTS = "sh -c 'i=0; until [ -e over ]; do echo $((i += 1)); sleep 1; done; echo $i in all; exit 9'";

/** All that it printed, by what it says at the end: a line that is missing anywhere is noticed. */
function countedIn(text: string): string {
  const count = Number(/^(\d+) in all$/m.exec(text)?.[1]);
  return `${Array.from({ length: count }, (_, index) => `${index + 1}\n`).join('')}${count} in all\n`;
}

test.serial(
  'a job does not notice that both agents are killed and that its host is cut off for five seconds',
  async (t) => {
    const job = asAlice(`rm -f over; plumpos run --on n2 -- ${COUNTS}`);
    t.is((await jobThere())?.host, 'n2');
    await lab.on('head', 'sh', '-c', killAgent(true));
    await lab.on('n2', 'sh', '-c', killAgent(false));
    await lab.ok('cut', 'n2');
    await wait(5000);
    await lab.ok('mend');
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
    await asAlice('touch over');
    const { status, stdout, stderr } = await job;
    t.is(stdout, countedIn(stdout), stderr);
    t.is(status, 9, stderr);
  },
);

hostileTests(lab);

let faulty: Promise<void> | undefined;
const prepared = () => (faulty ??= agentsThatFail(lab));
for (const [title, disaster] of Object.entries(WORST))
  test.serial(`moves in which ${title}: nothing runs twice, and nothing is lost but with its host`, async (t) => {
    await prepared();
    const outcomes = await playTogether(lab, disaster);
    const wrong = outcomes.flatMap((outcome, index) =>
      judge(disaster.moments[index] ?? { fate: 'whole' }, outcome).map(
        ({ kind, text }) => `job ${index}: ${kind}: ${text}`,
      ),
    );
    t.deepEqual(wrong, []);
  });

refusedMoveTests(lab, prepared);

test.serial('who switches a node off sends its guests elsewhere first', async (t) => {
  const job = asAlice(`rm -f over; plumpos run --home -- ${COUNTS}`);
  t.is((await jobThere())?.host, 'head');
  t.regex((await asAlice(`plumpos migrate ${(await jobThere())?.pid} n2`)).stdout, / moved from head to n2: /);
  await lab.ok('off', 'n2');
  await asAlice('touch over');
  const { status, stdout, stderr } = await job;
  t.is(stdout, countedIn(stdout), stderr);
  t.is(status, 9, stderr);
});

test.serial('a host that loses its power takes its job with it, and home says so', async (t) => {
  const program = "plumpos run --on n1 --lost-ttl 5s -- sh -c 'echo begun; exec sleep 1000'";
  const job = asAlice(`mkfifo pipe; cat pipe >told & ${program} >pipe; status=$?; wait; cat told; exit $status`);
  t.is((await jobThere())?.host, 'n1');
  // What it has said must have left the host before the power goes: nothing waits for it otherwise.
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

test.serial('whatever ran on the nodes and moved: on the disks of their PCs no byte has changed', async (t) => {
  t.deepEqual(await disks?.changed(), []);
});
