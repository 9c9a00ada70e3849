import test from 'ava';
import { JobMeters, type JobReading } from '#runtime/policy/balance/core/load/job-meters.ts';
import { JobCooldowns } from '#runtime/policy/balance/core/offload/job-cooldowns.ts';

function reading(key: string, usedMs: number, waited: Readonly<Record<number, number>> = {}): JobReading {
  const waitedMs = new Map(Object.entries(waited).map(([task, ms]) => [Number(task), ms]));
  return { key, runs: true, coming: false, inTransit: false, usedMs, waitedMs, maxCpu: undefined, hints: [] };
}

const all = () => true;
const whole = (ms: number, waits = true) => ({ ms, waits });

test('a job that waits for a crowded CPU has the same demand as one that runs', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0, { 10: 0 }), reading('b', 0, { 20: 0 })], whole(0));
  meters.update(1000, [reading('a', 900, { 10: 100 }), reading('b', 100, { 20: 900 })], whole(2600));
  t.deepEqual(
    meters.running().map(({ weight }) => weight),
    [100, 100],
  );
  t.is(meters.work(all), 250, 'background demand is included');
  t.is(
    meters.work((key) => key !== 'a'),
    150,
    'a leaving job is not counted',
  );
});

test('three ordinary loops count as three, although each reading is slightly too low or too high', (t) => {
  const meters = new JobMeters();
  const works = [0, 2980, 6010, 8990].map((ms, second) => {
    meters.update(1000 * second, [], whole(ms));
    return meters.work(all);
  });
  t.deepEqual(works, [0, 300, 300, 300]);
});

test('without schedstat, the wait time of jobs still counts as demand', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0, { 10: 0 })], whole(0, false));
  meters.update(1000, [reading('a', 400, { 10: 600 })], whole(1000, false));
  t.is(meters.work(all), 150, 'the job wants one CPU, and other processes used 60 %');
});

test('all tasks of a job count, including the CPU time of those that ended', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 5000, { 1: 70, 2: 3000 })], whole(0));
  meters.update(2000, [reading('a', 8000, { 1: 570, 3: 500 })], whole(5000));
  t.is(meters.running()[0]?.weight, 200);
});

test('the weight of a job follows its recent use and its hints, up to its CPU limit', (t) => {
  const meters = new JobMeters();
  const at = (usedMs: number) => [
    reading('plain', usedMs),
    { ...reading('cpujob', 0), hints: ['cpujob' as const] },
    { ...reading('half', usedMs), maxCpu: 50 },
  ];
  for (const second of [0, 1, 2]) meters.update(1000 * second, at(Math.min(1000, 1000 * second)), whole(0));
  t.deepEqual(
    meters.running().map(({ reading: { key }, weight }) => [key, weight]),
    [
      ['plain', 80],
      ['cpujob', 100],
      ['half', 40],
    ],
  );
});

test('an arriving or unmeasured job counts as CPU-bound, and a frozen job does not count', (t) => {
  const meters = new JobMeters();
  meters.update(-2000, [], whole(0));
  meters.update(-1000, [], whole(500));
  meters.update(0, [{ ...reading('comes', 0), runs: false, coming: true, inTransit: true }], whole(1000));
  t.is(meters.work(all), 150);
  t.false(meters.isMeasured('comes'));
  meters.update(1000, [reading('comes', 0), { ...reading('dumped', 0), runs: false }], whole(1500));
  t.is(meters.work(all), 150, 'the job has only just arrived');
  meters.update(2000, [reading('comes', 300)], whole(2300));
  t.true(meters.isMeasured('comes'));
  t.is(meters.work(all), 80);
  meters.remove('comes');
  t.is(meters.work(all), 50);
});

test('the last CPU use of a job that left is not mistaken for background load', (t) => {
  const meters = new JobMeters();
  const two = (usedMs: number) => [reading('a', usedMs), reading('b', usedMs)];
  meters.update(0, two(0), whole(0));
  meters.update(1000, two(500), whole(1050));
  t.is(meters.work(all), 100);
  meters.remove('b');
  meters.update(2000, [reading('a', 1200)], whole(2950));
  t.is(meters.work(all), 70, 'the unattributed 1200 ms belong to the job that left and to its cleanup');
  meters.update(3000, [reading('a', 2200)], whole(4600));
  t.is(meters.work(all), 150, 'later CPU use is background load');
});

test('the CPU cost of a migration is not load, however slow it is, unless jobs keep arriving', (t) => {
  const meters = new JobMeters();
  const moved = (state: { runs?: boolean; inTransit?: boolean }) => [reading('a', 0), { ...reading('b', 0), ...state }];
  let cpuMs = 0;
  const second = (at: number, state: Parameters<typeof moved>[0], ms: number) =>
    meters.update(1000 * at, moved(state), whole((cpuMs += ms)));
  const rest = () => meters.work(() => false);
  second(0, {}, 0);
  second(1, {}, 100);
  t.is(rest(), 0);
  second(2, { runs: false, inTransit: true }, 3000);
  t.is(rest(), 0, 'the job is being dumped');
  meters.remove('b');
  meters.update(3000, [reading('a', 0)], whole((cpuMs += 2500)));
  t.is(rest(), 0, 'the job has left');
  for (const at of [4, 5]) meters.update(1000 * at, [reading('a', 0)], whole((cpuMs += 1000)));
  t.is(rest(), 100, 'another process is computing');
  for (let at = 6; at <= 60; at++) second(at, { runs: false, inTransit: true }, 2000);
  t.is(rest(), 100, 'another job takes a minute to arrive');
  const another = (at: number) =>
    meters.update(1000 * at, [{ ...reading(`${at}`, 0), runs: false, inTransit: true }], whole((cpuMs += 3000)));
  for (let at = 61; at < 70; at++) another(at);
  t.is(rest(), 100, 'a job arrives every second');
  another(70);
  t.is(rest(), 200, 'after ten seconds the cost counts as load');
});

test('background load is transient until it has lasted ten seconds', (t) => {
  const meters = new JobMeters();
  let cpuMs = 0;
  const second = (at: number, ms: number) => meters.update(1000 * at, [reading('a', 0)], whole((cpuMs += ms)));
  for (let at = 0; at < 5; at++) second(at, 100);
  for (let at = 5; at <= 14; at++) {
    second(at, 1000);
    t.deepEqual([meters.work(all), meters.transient()], [100, 100], `second ${at}`);
  }
  second(15, 1000);
  t.is(meters.transient(), 0);
  second(16, 100);
  t.deepEqual([meters.work(all), meters.transient()], [0, 0]);
});

test('a speed measurement does not count as load, but jobs and later background work do', (t) => {
  const meters = new JobMeters();
  const workAt = (second: number, measuringUntilMs: number) => {
    meters.update(1000 * second, [reading('a', 1000 * second)], { ...whole(2000 * second), measuringUntilMs });
    return meters.work(all);
  };
  for (let second = 0; second <= 14; second++) t.is(workAt(second, Number.POSITIVE_INFINITY), 100);
  t.is(workAt(15, 14_900), 100, 'the measurement ended during this second');
  t.is(workAt(16, 14_900), 200);
});

test('demand is rounded: light background load is idle, and a CPU-bound job is one CPU', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0)], whole(0));
  meters.update(1000, [reading('a', 1037)], whole(1520));
  t.is(meters.work(all), 100);
  t.is(meters.running()[0]?.weight, 100);
});

test('the cooldown of a job grows with each failed migration', (t) => {
  const cooldowns = new JobCooldowns();
  const rest = (now: number, job = 'a') => cooldowns.of(job, now).load;
  cooldowns.refused('a', 0);
  t.true(rest(9_999));
  t.false(rest(10_000));
  t.false(rest(0, 'b'));
  cooldowns.refused('a', 10_000);
  t.true(rest(29_999));
  cooldowns.postponed('a', 30_000, { urgent: false, not: 7 });
  t.true(rest(31_999));
  t.false(rest(32_000), 'the cooldown for a busy home is short');
  t.deepEqual(
    [cooldowns.of('a', 34_999).not, cooldowns.of('a', 35_000).not],
    [7, undefined],
    'the rejected target is avoided for 5 s',
  );
  cooldowns.forget('a');
  t.false(rest(20_000));
});

test('urgent migrations have their own cooldown, independent of failures for load', (t) => {
  const cooldowns = new JobCooldowns();
  for (let i = 0; i < 6; i++) cooldowns.refused('a', 0);
  t.deepEqual(cooldowns.of('a', 0), { load: true, always: false, not: undefined });
  cooldowns.refused('a', 0, true);
  t.true(cooldowns.of('a', 9_999).always);
  t.false(cooldowns.of('a', 10_000).always);
});

test('the wait time of the short-lived tasks of a parallel make counts for the job', (t) => {
  const meters = new JobMeters();
  const make = (usedMs: number, ranMs: number) => ({
    ...reading('make', usedMs, { 1: 0 }),
    ranMs: new Map([[1, ranMs]]),
  });
  meters.update(0, [make(0, 0)], { ms: 0, waits: true, waitedMs: 0 });
  // Eight compilers run on four CPUs, and all of them start and end within the second.
  meters.update(1000, [make(4000, 100)], { ms: 8000, waits: true, waitedMs: 4000 });
  t.is(meters.running()[0]?.weight, 790);
  t.is(meters.work(all), 790);
});
