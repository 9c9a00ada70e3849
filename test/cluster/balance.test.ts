import test from 'ava';
import type { ProveReport } from '#runtime/commands/prove/report.ts';
import type { ClusterEvent } from '#runtime/model/event.ts';
import { JobsOnHead } from '../soak/migrate/jobs-on-head.ts';
import type { JobPlan } from '../soak/migrate/kinds.ts';
import { judge } from '../soak/migrate/verdict.ts';
import { killAgent } from '../helpers/agents.ts';
import { jobFile } from '../helpers/job-scripts.ts';
import { equallyFast, JUMBO_FRAMES } from '../helpers/jobs-room.ts';
import { LabUnderTest } from '../helpers/lab.ts';
import { hpcTests } from './balance/hpc-tests.ts';
import { refusalTests } from './balance/refusal-tests.ts';
import { type Counts, countsOf, endLoops, jobsOf, Loops, startLoops } from '../helpers/loops.ts';

/** What is claimed of the balancer, in one room: a PC with its own jobs, a small node and one with room. */

const lab = new LabUnderTest();
const SMALL_MB = 256;
const ROOMY_MB = 512;
/** A gossip period of the balancer (balance/core/settings.ts). */
const PERIOD_MS = 1000;
const PERIODS_TO_HAVE_WORK = 15;
/** Of a small job, between emulated PCs that have their CPUs for themselves. */
const USUAL_MOVE_MS = 7000;
/** Jobs that may move do so within seconds. */
const HELD_S = 8;

test.before(async () => {
  const memory = ['--memory', `n1=${SMALL_MB}`, '--memory', `n2=${ROOMY_MB}`];
  // The node that joins later has ordinary frames, and gets its jobs all the same.
  await lab.up('2', '--head', ...memory, ...JUMBO_FRAMES, '--mtu', 'n3=1500');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await equallyFast(lab, ['head', 'n1', 'n2']);
  await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
});

test.after.always(() => lab[Symbol.asyncDispose]());

const asAlice = (text: string) => lab.as('head', 'alice', text);
const ctl = (name: string, ...words: string[]) => lab.on(name, 'plumpos', 'ctl', ...words);
/** What `plumpos ctl` asks of the head's agent; the head itself is busy with loops here. */
const set = (knobs: Readonly<Record<string, boolean | number | string>>) =>
  lab.answer('head', '/v1/ctl', { body: knobs });
const shown = (counts: Counts, ...names: string[]) => names.map((name) => `${name} ${counts(name)}`).join(', ');

/** Moves that its home saw after an event. */
async function movesAfter(seq: number): Promise<readonly ClusterEvent[]> {
  return (await lab.events('head', seq)).filter(({ type }) => type === 'job.moved');
}

async function lastSeq(): Promise<number> {
  return (await lab.events('head')).at(-1)?.seq ?? 0;
}

test.serial('stay, lstay and quiet hold, block refuses and expel empties, whatever the load would have', async (t) => {
  const holds = ['stay', 'lstay', 'quiet'];
  await set({ stay: true });
  await using loops = await Loops.start(lab, 4);
  for (const [k, hold] of holds.entries()) {
    await set({ [hold]: true });
    if (k > 0) await set({ [`${holds[k - 1]}`]: false });
    const held = await loops.while((counts) => counts('head') === 4, HELD_S);
    t.is(held('head'), 4, `${hold}: ${shown(held, 'head', 'n1', 'n2')}`);
  }
  const load = async () => Number(await ctl('head', 'getload'));
  const byReference = await load();
  await ctl('head', 'setyard', 'n1');
  const byYard = await load();
  t.true(byYard > 0 && byReference > 5 * byYard, `a PC a tenth as fast as the yardstick: ${byReference}, ${byYard}`);

  await ctl('n1', 'block');
  await set({ quiet: false });
  const free = await lab.until(
    () => loops.counts(),
    (counts) => counts('n2') > 0,
  );
  t.true(free('n2') > 0, 'noquiet: they go where they may');
  const blocked = await loops.while((counts) => counts('n1') === 0, 10);
  t.is(blocked('n1'), 0, 'block');

  await ctl('n1', 'noblock');
  const open = await lab.until(
    () => loops.counts(),
    (counts) => counts('n1') > 0,
  );
  t.true(open('n1') > 0, 'noblock');

  // What is on its way there comes all the same; from then on it is empty.
  await lab.exec('n1', ['plumpos', 'ctl', 'expel']);
  await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.every(({ state, host }) => state !== 'moving' && host !== 'n1'),
  );
  const expelled = await loops.while((counts) => counts('n1') === 0, 10);
  t.is(expelled('n1'), 0, 'expel');
});

test.serial('what a program used long ago counts for as long as setdecay says, where it has the hint', async (t) => {
  await set({ stay: true });
  await ctl('head', 'setdecay', '3600', '1000', '250');
  const program = `sh -c "timeout 5 sh -c 'while :; do :; done'; exec sleep 1000"`;
  const { stdout: pid } = await asAlice(`plumpos run --home --detach --decay slow -- ${program} </dev/null`);
  const asleep = async () => (await lab.exec('head', ['pgrep', '-c', '-x', '-u', 'alice', 'sleep'])).stdout.trim();
  t.is(await lab.until(asleep, (count) => count === '1', 60), '1');
  await lab.pause(5000);
  {
    await using loops = await Loops.start(lab, 2, '--nomig');
    await set({ stay: false });
    // It wants nothing any more: by what it does now nobody would gain if it went.
    const counts = await loops.while((now) => now('head') !== 2, 60);
    t.is(counts('head'), 2, shown(counts, 'head', 'n1', 'n2'));
    await ctl('head', 'setdecay', '1', '938', '250');
    await asAlice(`plumpos kill -9 ${pid}`);
  }
  t.is((await jobsOf(lab)).length, 0);
});

hpcTests(lab);
refusalTests(lab);

test.serial('prove: both nodes have worked, by the balancer alone, and every result is right', async (t) => {
  const words = 'plumpos prove --seconds 40 --per-cpu 0 --json'.split(' ');
  const { status, stdout, stderr } = await lab.exec('n2', words);
  t.is(status, 0, `${stderr}${stdout}`);
  const report = JSON.parse(stdout) as ProveReport;
  t.log(`speed-up ${report.speedup}, ceiling ${report.ceiling}`);
  t.true(report.right);
  t.true(report.moves >= 1, stdout);
  for (const [name, members] of Object.entries({ held: 1, balanced: 2, byHand: 2 })) {
    const ran = new Set(report.runs[name]?.jobs.flatMap((job) => job.ran));
    t.is(ran.size, members, `${name}: ${[...ran].join(', ')}`);
  }
});

test.serial(
  'a member that lets a program wait without saying so loses it to its home, and gets no other for a while',
  async (t) => {
    const seq = await lastSeq();
    await ctl('n1', 'block');
    await using loops = await Loops.start(lab, 2);
    await lab.until(
      () => loops.counts(),
      (counts) => counts('n2') === 1,
    );
    // Its agent knows nothing of that.
    const throttle = (most: string) =>
      lab.on('n2', 'sh', '-c', `echo ${most} 100000 >/sys/fs/cgroup/plumpos-jobs/cpu.max`);
    await throttle('5000');
    const back = await lab.until(
      () => loops.counts(),
      (counts) => counts('head') === 2,
      120,
    );
    t.is(back('head'), 2, shown(back, 'head', 'n2'));
    const starved = (await lab.events('head', seq)).filter(({ type }) => type === 'job.starved');
    t.deepEqual([...new Set(starved.map(({ fields }) => fields['host']))], ['n2']);
    const avoided = await loops.while((counts) => counts('head') === 2, 15);
    t.is(avoided('head'), 2, shown(avoided, 'head', 'n2'));
    await throttle('max');
    await ctl('n1', 'noblock');
  },
);

/** Keeps a megabyte more again and again, which no swap makes smaller, and looks at the end whether it still has all of them. */
const GROWS = `import os, time
while not os.path.exists('grow'):
    time.sleep(0.2)
block = os.urandom(1 << 20)
turned = lambda n: block[n:] + block[:n]
kept = []
for n in range(MEGABYTES):
    kept.append(turned(n))
    time.sleep(0.4)
print(len(kept), all(one == turned(n) for n, one in enumerate(kept)))
`;

test.serial('a job that grows on a small node moves before the OOM killer acts', async (t) => {
  const seq = await lastSeq();
  const megabytes = 120;
  await asAlice(`cat >grows.py <<'END'\n${GROWS.replace('MEGABYTES', `${megabytes}`)}END`);
  // By hand to where it is small: what was started with --on n1 would have to stay there. It is not to move for load.
  const job = asAlice('plumpos run --home --iojob -- python3 grows.py');
  const [there] = await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs[0]?.state === 'running',
    120,
  );
  // The balancer may be at it.
  const went = await lab.until(
    () => asAlice(`plumpos migrate ${there?.pid} n1`),
    ({ status, stderr }) => status === 0 || stderr.includes('it is on n1 already'),
    60,
  );
  t.true(went.status === 0 || went.stderr.includes('it is on n1 already'), went.stderr);
  await asAlice('touch grow');
  const { status, stdout, stderr } = await job;
  t.is(status, 0, `${stderr}${(await lab.events('head', seq)).map(({ text }) => text).join('\n')}`);
  t.is(stdout, `${megabytes} True\n`);
  const moves = (await movesAfter(seq)).map(({ fields }) => `${fields['from']} ${fields['why'] ?? 'by hand'}`);
  t.true(moves.includes('n1 memory'), moves.join(', '));
  t.is(await lab.on('n1', 'sh', '-c', 'dmesg | grep -ci "killed process" || true'), '0');
});

let six: Promise<string> = Promise.resolve('');

test.serial(
  'six programs started at once at home spread over the room by themselves, most to the fastest',
  async (t) => {
    const seq = await lastSeq();
    await ctl('n2', 'setspeed', '2000');
    // Half of them are placed at their start, the others have to leave.
    six = startLoops(lab, 6, '$([ $i -gt 3 ] && echo --best || echo --home)');
    const all = ['head', 'n1', 'n2'];
    const isSpread = (counts: Counts) =>
      all.reduce((sum, name) => sum + counts(name), 0) === 6 &&
      counts('n1') > 0 &&
      // Nothing is left here that a node with room could take.
      counts('head') < counts('n2') &&
      counts('n2') >= 3;
    // A move there that comes late, from a member that has two, pays only when it is some times as old as the move takes.
    const counts = await lab.until(() => countsOf(lab), isSpread, 400);
    await ctl('n2', 'setspeed', '1000');
    t.true(isSpread(counts), shown(counts, ...all));
    t.true((await jobsOf(lab)).every(({ moves }) => moves <= 2));
    t.deepEqual([...new Set((await movesAfter(seq)).map(({ fields }) => fields['why']))], ['load']);
  },
);

test.serial('a node that joins has work within 15 gossip periods, and each result is right', async (t) => {
  const seq = await lastSeq();
  await lab.ok('add');
  // As fast as the others: a PC that measures two thirds of that helps nobody who has two jobs.
  await ctl('n3', 'setspeed', '1000');
  const known = 1000 * Number(await lab.on('n3', 'date', '+%s'));
  // Every look is a Node.js that starts at the head: so much work that its jobs would rather be anywhere else.
  await lab.pause(1.5 * PERIODS_TO_HAVE_WORK * PERIOD_MS);
  const goesThere = (event: ClusterEvent) => event.fields['to'] === 'n3';
  const moves = await lab.until(
    () => movesAfter(seq),
    (events) => events.some(goesThere),
  );
  const first = moves.find(goesThere);
  t.truthy(first, 'nothing comes to it');
  const joined = (await lab.events('head', seq)).find(
    ({ type, fields }) => type === 'member.joined' && fields['name'] === 'n3',
  );
  // How long a move takes is up to the machines, not to the balancer; where that is longer than usual, so is all else, and fewer moves pay.
  const tookMs = Number(first?.fields['totalMs']);
  const slower = Math.max(1, tookMs / USUAL_MOVE_MS);
  const from = Math.max(Date.parse(joined?.time ?? ''), known);
  const begun = Date.parse(first?.time ?? '') - tookMs;
  const periods = (begun - from) / PERIOD_MS;
  t.log(`the first move to it began after ${periods.toFixed(1)} periods, and took ${tookMs} ms`);
  await endLoops(lab);
  t.is(await six, 'whole\n'.repeat(6));
  // A move that failed lets its job rest for ten.
  const failed = (await lab.events('head', seq)).filter(({ type }) => type === 'job.stays').length;
  t.true(periods <= slower * PERIODS_TO_HAVE_WORK + 10 * failed, `${periods} periods, ${failed} failed moves`);
});

test.serial("openMosix' files go when the member leaves", async (t) => {
  await lab.on('n3', 'plumpos', 'leave');
  const there = async () => (await lab.exec('n3', ['test', '-e', '/run/hpc'])).status === 0;
  t.false(await lab.until(there, (is) => !is));
});

/** Each is busy, and counts to its output and to a file of its own. */
const COUNTING: readonly JobPlan[] = Array.from({ length: 6 }, (_, k) => {
  return { id: `b${k + 1}`, kind: 'awk', ticks: 300, where: '--home' };
});

test.serial(
  'an agent is killed, a link is cut and a node is killed while jobs move: none runs twice, and only those on the node are lost',
  async (t) => {
    await set({ lostTtlSeconds: 60 });
    const head = new JobsOnHead(lab, 'head', new AbortController().signal);
    await head.prepare();
    for (const plan of COUNTING) await head.start(plan);
    const inFlight = async () => {
      const { jobs = [] } = await lab.until(
        () => head.look(),
        ({ jobs = [] }) => jobs.some(({ state }) => state === 'moving'),
        60,
      );
      return jobs.map(({ host, state }) => `${state} ${host}`).join(', ');
    };
    const first = await inFlight();
    await Promise.all([lab.on('n1', 'sh', '-c', killAgent(false)), lab.ok('cut', 'head', 'n2')]);
    await lab.pause(5000);
    await lab.ok('mend');
    const second = await inFlight();
    await lab.ok('kill', 'n2');
    t.log(`${first}; ${second}`);
    await lab.until(
      () => head.look(),
      ({ ended }) => COUNTING.every(({ id }) => ended.has(id)),
      400,
    );
    const verdicts = await Promise.all(
      COUNTING.map(async (plan) => judge(plan, { ...(await head.outcome(plan.id)), killedHosts: ['n2'] })),
    );
    t.deepEqual(
      verdicts.filter(({ fate }) => fate === 'lost' || fate === 'doubled'),
      [],
    );
    t.log(verdicts.map(({ fate }) => fate).join(', '));
    t.true(verdicts.some(({ fate }) => fate === 'right'));
  },
);
