// Tests the job arrivals, idle tracking and pass criteria of `plumpos soak balance`.
import test from 'ava';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { arrivals } from '../../soak/balance/arrivals.ts';
import { type Busy, IdleWatch } from '../../soak/balance/idle-watch.ts';
import { busyOn } from '../../soak/balance/mix.ts';
import { maxMovesPerMinute, reportOf, reportText } from '../../soak/balance/report.ts';
import type { JobPlan } from '../../soak/migrate/kinds.ts';

const sample = (counts: Readonly<Record<string, readonly [running: number, leaving?: number]>>) =>
  new Map<string, Busy>(
    Object.entries(counts).map(([name, [running, leaving = 0]]) => [name, { cpus: 1, running, leaving }]),
  );

test('job arrivals depend only on the seed, have unique ids and are mostly CPU-bound', (t) => {
  const first = (seed: number) => {
    const upcoming = arrivals(seed);
    return Array.from({ length: 50 }, () => upcoming.next().value);
  };
  t.deepEqual(first(7), first(7));
  t.notDeepEqual(first(7), first(8));
  const jobs = first(7).flatMap((arrival) => arrival.jobs);
  t.is(new Set(jobs.map(({ id }) => id)).size, jobs.length);
  const busy = jobs.filter(({ kind }) => kind === 'awk').length / jobs.length;
  t.true(busy > 0.5 && busy < 0.9, `${busy}`);
});

test('idle time counts only while another member has two jobs per CPU', (t) => {
  const watch = new IdleWatch();
  watch.record(10, sample({ head: [2], n1: [1], n2: [0] }));
  watch.record(14, sample({ head: [2], n1: [1], n2: [0] }));
  watch.record(15, sample({ head: [1, 1], n1: [1], n2: [0] }));
  watch.record(20, sample({ head: [3], n1: [1], n2: [0] }));
  watch.record(22, sample({ head: [3], n1: [1], n2: [0] }));
  watch.record(30, sample({ head: [2], n1: [1], n2: [1] }));
  t.deepEqual(watch.longest, { member: 'n2', seconds: 4 });
  watch.record(40, sample({ head: [2], n1: [0, 1], n2: [1] }));
  watch.record(50, sample({ head: [2], n1: [0, 1], n2: [1] }));
  t.is(watch.longest.seconds, 4, 'n1 is not idle while a job is migrating away from it');
});

test('only CPU-bound soak jobs count as load, and a migrating job counts on its source', (t) => {
  const plan = (id: string, kind: JobPlan['kind']): [string, JobPlan] => [id, { id, kind, ticks: 9, where: '--best' }];
  const live = new Map([plan('b1', 'awk'), plan('b2', 'awk'), plan('b3', 'shell')]);
  const job = (id: string, host: string, state: string) => [id, { host, state } as JobView] as const;
  const jobs = new Map([
    job('b1', 'n1', 'running'),
    job('b2', 'n1', 'moving'),
    job('b3', 'n1', 'running'),
    job('b0', 'n2', 'running'),
  ]);
  const cpus = new Map([
    ['n1', 1],
    ['n2', 2],
  ]);
  t.deepEqual(
    [...busyOn(cpus, live, jobs)],
    [
      ['n1', { cpus: 1, running: 1, leaving: 1 }],
      ['n2', { cpus: 2, running: 0, leaving: 0 }],
    ],
  );
});

const move = (id: string, atS: number, why?: string) =>
  ({ id, at: 1000 * atS, totalMs: 5000, ...(why === undefined ? {} : { why }) }) as const;

test('moves are counted per job in a sliding window of one minute', (t) => {
  t.is(maxMovesPerMinute([]), 0);
  t.is(maxMovesPerMinute([move('a', 0), move('b', 1), move('a', 59), move('a', 119), move('b', 90)]), 2);
  t.is(maxMovesPerMinute([move('a', 0), move('a', 30), move('a', 59.9)]), 3);
});

test('the balance soak fails on a third move in a minute, a long idle period or a wrong result', (t) => {
  const idle = new IdleWatch();
  idle.record(0, sample({ n1: [2], n2: [0] }));
  idle.record(7, sample({ n1: [2], n2: [0] }));
  const good = { moves: [move('a', 0, 'load'), move('a', 20, 'memory')], verdicts: [{ fate: 'right' }] as const };
  const report = reportOf({ moves: [...good.moves], verdicts: [...good.verdicts], idle }, 7, 1800.4);
  t.deepEqual(report.failed, []);
  t.is(
    reportText(report),
    `moves    1 for load, 1 for memory; 2 of one job in a minute at most; the slowest took 5.0 s
idle     while another was crowded: n2 for 7.0 s (limit 7.0 s)
jobs     1 right, 0 gone, 0 lost, 0 doubled
seed 7, 1800 s
`,
  );
  idle.record(7.5, sample({ n1: [2], n2: [0] }));
  const bad = reportOf(
    { moves: [...good.moves, move('a', 40, 'load')], verdicts: [{ fate: 'lost', why: 'status 1' }], idle },
    7,
    1800,
  );
  t.deepEqual(bad.failed, [
    'a job moved 3 times within a minute',
    'n2 was idle for 7.5 s while another was crowded: 7.0 s at most',
    'a job is lost: status 1',
  ]);
});
