// The balancer copes with members that starve jobs, run out of memory or fail during migrations.
import test from 'ava';
import type { JobPlan } from '../../soak/migrate/kinds.ts';
import { JobsOnHead } from '../../soak/migrate/jobs-on-head.ts';
import { judge } from '../../soak/migrate/verdict.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { lastSeq, movesAfter } from '../../helpers/lab/lab-events.ts';
import { virtualLabForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { jobsOf, Loops, describeCounts } from '../../helpers/policy/loops.ts';

const lab = virtualLabForBalancing();
const asAlice = (text: string) => lab.as('head', 'alice', text);
const ctl = (name: string, ...args: string[]) => lab.on(name, 'plumpos', 'ctl', ...args);
/** Does what `plumpos ctl` does on the head, without starting Node.js beside the busy loops. */
const set = (settings: Readonly<Record<string, boolean | number | string>>) =>
  lab.answer('head', '/v1/ctl', { body: settings });

test.serial('a host that starves a job loses it and gets no other for a while', async (t) => {
  const seq = await lastSeq(lab);
  await ctl('n1', 'block');
  t.teardown(() => ctl('n1', 'noblock'));
  await using loops = await Loops.start(lab, 2);
  await lab.until(
    () => loops.counts(),
    (counts) => counts('n2') === 1,
  );
  // The host's agent does not know about this limit.
  const throttle = (quota: string) =>
    lab.on('n2', 'sh', '-c', `echo ${quota} 100000 >/sys/fs/cgroup/plumpos-jobs/cpu.max`);
  await throttle('5000');
  t.teardown(() => throttle('max'));
  const back = await lab.until(
    () => loops.counts(),
    (counts) => counts('head') === 2,
    120,
  );
  t.is(back('head'), 2, describeCounts(back, 'head', 'n2'));
  const starved = (await lab.events('head', seq)).filter(({ type }) => type === 'job.starved');
  t.deepEqual([...new Set(starved.map(({ fields }) => fields['host']))], ['n2']);
  // A job counts as at home from the commit on, while its migration is still finishing.
  await loops.untilSettled({ head: 2 });
  t.deepEqual(await loops.migrationsWithin(15), []);
});

/** Allocates one incompressible megabyte after the other, and finally verifies all of them. */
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

test.serial('a job that grows on a small node migrates before the OOM killer acts', async (t) => {
  const seq = await lastSeq(lab);
  const megabytes = 120;
  await asAlice(`cat >grows.py <<'END'\n${GROWS.replace('MEGABYTES', `${megabytes}`)}END`);
  // The test moves the job by hand, because --on n1 would pin it. --iojob keeps it from moving for load.
  const job = asAlice('plumpos run --home --iojob -- python3 grows.py');
  const [there] = await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs[0]?.state === 'running',
    120,
  );
  // The balancer may have moved the job already.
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
  const moves = (await movesAfter(lab, seq)).map(({ fields }) => `${fields['from']} ${fields['why'] ?? 'by hand'}`);
  t.true(moves.includes('n1 memory'), moves.join(', '));
  t.is(await lab.on('n1', 'sh', '-c', 'dmesg | grep -ci "killed process" || true'), '0');
});

const TICK_SECONDS = 0.5;
/** Busy jobs that count to their output and to a file of their own. */
const COUNTING: readonly JobPlan[] = Array.from({ length: 6 }, (_, k) => {
  return { id: `b${k + 1}`, kind: 'awk', ticks: 300, where: '--home' };
});

test.serial('faults during migrations double no job and lose only those on the killed node', async (t) => {
  await set({ lostTtlSeconds: 60 });
  const head = new JobsOnHead(lab, 'head', TICK_SECONDS);
  await head.prepare();
  // The jobs wait at home, so that the balancer has not finished before the first fault.
  await set({ stay: true });
  const ended = Promise.all(COUNTING.map((plan) => head.run(plan)));
  await lab.until(
    () => jobsOf(lab),
    (all) => all.filter(({ state }) => state === 'running').length === COUNTING.length,
  );
  await set({ stay: false });
  // The lab fails the test when no migration is in flight, because the faults would then prove nothing.
  const inFlight = async () => {
    const jobs = await lab.until(
      () => jobsOf(lab),
      (all) => all.some(({ state }) => state === 'moving'),
      120,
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
  await ended;
  const verdicts = await Promise.all(
    COUNTING.map(async (plan) => judge(plan, { ...(await head.output(plan)), killedHosts: ['n2'] })),
  );
  t.deepEqual(
    verdicts.filter(({ fate }) => fate === 'lost' || fate === 'doubled'),
    [],
  );
  t.log(verdicts.map(({ fate }) => fate).join(', '));
  t.true(verdicts.some(({ fate }) => fate === 'right'));
});
