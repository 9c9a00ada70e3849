import test from 'ava';
import { JobMeters, type JobReading } from '#runtime/balance/core/job-meters.ts';
import { JobCooldowns } from '#runtime/balance/core/job-cooldowns.ts';

function reading(key: string, usedMs: number, waited: Readonly<Record<number, number>> = {}): JobReading {
  const waitedMs = new Map(Object.entries(waited).map(([task, ms]) => [Number(task), ms]));
  return { key, runs: true, coming: false, inTransit: false, usedMs, waitedMs, most: undefined, hints: [] };
}

const all = () => true;
const whole = (ms: number, waits = true) => ({ ms, waits });

test('a job that waits for a crowded CPU wants as much of it as one that has it', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0, { 10: 0 }), reading('b', 0, { 20: 0 })], whole(0));
  meters.update(1000, [reading('a', 900, { 10: 100 }), reading('b', 100, { 20: 900 })], whole(2600));
  t.deepEqual(
    meters.running().map(({ weight }) => weight),
    [100, 100],
  );
  t.is(meters.work(all), 250, 'with all that is no job');
  t.is(
    meters.work((key) => key !== 'a'),
    150,
    'what leaves is not counted any more',
  );
});

test('where the kernel tells nothing of what waits, the jobs do', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0, { 10: 0 })], whole(0, false));
  meters.update(1000, [reading('a', 400, { 10: 600 })], whole(1000, false));
  t.is(meters.work(all), 150, 'the job wants a CPU, something else used 60 %');
});

test('all tasks of a tree count, those that have ended with what they used', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 5000, { 1: 70, 2: 3000 })], whole(0));
  meters.update(2000, [reading('a', 8000, { 1: 570, 3: 500 })], whole(5000));
  t.is(meters.running()[0]?.weight, 200);
});

test('a job weighs what it used lately, by its hints, and never more than it may have', (t) => {
  const meters = new JobMeters();
  const at = (usedMs: number) => [
    reading('plain', usedMs),
    { ...reading('cpujob', 0), hints: ['cpujob' as const] },
    { ...reading('half', usedMs), most: 50 },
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

test('what comes, or was not read twice yet, counts as a job that computes; what stands still does not', (t) => {
  const meters = new JobMeters();
  meters.update(-2000, [], whole(0));
  meters.update(-1000, [], whole(500));
  meters.update(0, [{ ...reading('comes', 0), runs: false, coming: true, inTransit: true }], whole(1000));
  t.is(meters.work(all), 150);
  t.false(meters.isMeasured('comes'));
  meters.update(1000, [reading('comes', 0), { ...reading('dumped', 0), runs: false }], whole(1500));
  t.is(meters.work(all), 150, 'it has just come');
  meters.update(2000, [reading('comes', 300)], whole(2300));
  t.true(meters.isMeasured('comes'));
  t.is(meters.work(all), 80);
  meters.remove('comes');
  t.is(meters.work(all), 50);
});

test('what a job used before it went is not mistaken for something else', (t) => {
  const meters = new JobMeters();
  const two = (usedMs: number) => [reading('a', usedMs), reading('b', usedMs)];
  meters.update(0, two(0), whole(0));
  meters.update(1000, two(500), whole(1050));
  t.is(meters.work(all), 100);
  meters.remove('b');
  meters.update(2000, [reading('a', 1200)], whole(2950));
  t.is(
    meters.work(all),
    70,
    'of 1200 ms that are of no job 500 may be of the one that has gone, the others of its end',
  );
  meters.update(3000, [reading('a', 2200)], whole(4600));
  t.is(meters.work(all), 150, 'but then something else computes');
});

test('what it takes to move a job is no load however slow the move, unless jobs come without end', (t) => {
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
  t.is(rest(), 0, 'it is dumped');
  meters.remove('b');
  meters.update(3000, [reading('a', 0)], whole((cpuMs += 2500)));
  t.is(rest(), 0, 'it has gone');
  for (const at of [4, 5]) meters.update(1000 * at, [reading('a', 0)], whole((cpuMs += 1000)));
  t.is(rest(), 100, 'something else computes');
  for (let at = 6; at <= 60; at++) second(at, { runs: false, inTransit: true }, 2000);
  t.is(rest(), 100, 'another comes, and takes a minute for it');
  const another = (at: number) =>
    meters.update(1000 * at, [{ ...reading(`${at}`, 0), runs: false, inTransit: true }], whole((cpuMs += 3000)));
  for (let at = 61; at < 70; at++) another(at);
  t.is(rest(), 100, 'one comes every second');
  another(70);
  t.is(rest(), 200, 'and that goes on');
});

test('what else computes is passing until it has gone on for ten seconds', (t) => {
  const meters = new JobMeters();
  let cpuMs = 0;
  const second = (at: number, ms: number) => meters.update(1000 * at, [reading('a', 0)], whole((cpuMs += ms)));
  for (let at = 0; at < 5; at++) second(at, 100);
  for (let at = 5; at <= 14; at++) {
    second(at, 1000);
    t.deepEqual([meters.work(all), meters.passing()], [100, 100], `second ${at}`);
  }
  second(15, 1000);
  t.is(meters.passing(), 0);
  second(16, 100);
  t.deepEqual([meters.work(all), meters.passing()], [0, 0]);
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

test('what is measured is never exact: a CPU is idle on which little runs, and a job that computes wants one', (t) => {
  const meters = new JobMeters();
  meters.update(0, [reading('a', 0)], whole(0));
  meters.update(1000, [reading('a', 1037)], whole(1520));
  t.is(meters.work(all), 100);
  t.is(meters.running()[0]?.weight, 100);
});

test('a job whose move came to nothing is left alone, longer each time', (t) => {
  const rests = new JobCooldowns();
  const rest = (now: number, job = 'a') => rests.of(job, now).load;
  rests.refused('a', 0);
  t.true(rest(9_999));
  t.false(rest(10_000));
  t.false(rest(0, 'b'));
  rests.refused('a', 10_000);
  t.true(rest(29_999));
  rests.postponed('a', 30_000, { urgent: false, not: 7 });
  t.true(rest(31_999));
  t.false(rest(32_000), 'its home was busy: that is over soon');
  t.deepEqual([rests.of('a', 34_999).not, rests.of('a', 35_000).not], [7, undefined], 'another place is tried first');
  rests.forget('a');
  t.false(rest(20_000));
});

test('a job that was not moved for load may leave a member without memory, and is not tried for that on and on', (t) => {
  const rests = new JobCooldowns();
  for (let i = 0; i < 6; i++) rests.refused('a', 0);
  t.deepEqual(rests.of('a', 0), { load: true, always: false, not: undefined });
  rests.refused('a', 0, true);
  t.true(rests.of('a', 9_999).always);
  t.false(rests.of('a', 10_000).always);
});

test('what the short tasks of a parallel make waited for is its own, not that of something else', (t) => {
  const meters = new JobMeters();
  const make = (usedMs: number, ranMs: number) => ({
    ...reading('make', usedMs, { 1: 0 }),
    ranMs: new Map([[1, ranMs]]),
  });
  meters.update(0, [make(0, 0)], { ms: 0, waits: true, waitedMs: 0 });
  // Eight compilers on four CPUs, all of them new and gone within the second.
  meters.update(1000, [make(4000, 100)], { ms: 8000, waits: true, waitedMs: 4000 });
  t.is(meters.running()[0]?.weight, 790);
  t.is(meters.work(all), 790);
});
