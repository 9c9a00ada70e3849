// Polls share their wake-ups, keep their interval on a fast PC, and become rarer on a slow one.
import test from 'ava';
import type { Clock } from '#runtime/common/base/clock.ts';
import { pollAfter, withPacedPolls } from '#runtime/common/base/paced-polls.ts';

/** A clock that the polls' own work advances, and that counts its wake-ups. */
function pacedClock() {
  let now = 0;
  let wakeUps = 0;
  const timers = new Set<{ atMs: number; action: () => void }>();
  const base: Clock = {
    now: () => now,
    wall: () => now,
    after(ms, action) {
      const timer = { atMs: now + ms, action };
      timers.add(timer);
      return { [Symbol.dispose]: () => void timers.delete(timer) };
    },
  };
  const clock = withPacedPolls(base);
  const pass = (ms: number) => {
    const until = now + ms;
    for (;;) {
      const [next] = [...timers].toSorted((a, b) => a.atMs - b.atMs);
      if (next === undefined || next.atMs > until) break;
      timers.delete(next);
      now = Math.max(now, next.atMs);
      wakeUps++;
      next.action();
    }
    now = Math.max(now, until);
  };
  /** Starts a repeating poll, and returns the times at which it runs. */
  const every = (ms: number, workMs = () => 0) => {
    const times: number[] = [];
    const poll = () => {
      times.push(now);
      now += workMs();
      pollAfter(clock, ms, poll);
    };
    pollAfter(clock, ms, poll);
    return times;
  };
  return { clock, pass, every, timers, wakeUps: () => wakeUps };
}

/** Runs one poll with an interval of a second. */
function poller() {
  const paced = pacedClock();
  let currentWorkMs = 0;
  const times = paced.every(1000, () => currentWorkMs);
  /** Returns the interval after a minute of polls that each take `workMs`. */
  const intervalWith = (workMs: number) => {
    currentWorkMs = workMs;
    paced.pass(60_000);
    return Number(times.at(-1)) - Number(times.at(-2)) - workMs;
  };
  return { ...paced, intervalWith };
}

test('cheap polls keep their interval', (t) => {
  t.is(poller().intervalWith(2), 1000);
});

test('costly polls become so rare that they take 4 % of the time', (t) => {
  const intervalMs = poller().intervalWith(80);
  t.is(Math.round((100 * 80) / (80 + intervalMs)), 4);
});

test('polls are at most three times rarer, and return to their interval when they become cheap', (t) => {
  const { intervalWith } = poller();
  t.is(intervalWith(900), 3000);
  t.is(intervalWith(2), 1000);
});

test('timeouts are not lengthened', (t) => {
  const { clock, intervalWith, timers } = poller();
  intervalWith(900);
  timers.clear();
  clock.after(1000, () => {});
  t.is(Number([...timers][0]?.atMs) - clock.now(), 1000);
});

test('polls that began at different times share one wake-up a second', (t) => {
  const { pass, every, wakeUps } = pacedClock();
  const polls = [1000, 1000, 2000, 5000].map((ms) => (pass(70), every(ms)));
  pass(10_000);
  t.deepEqual(
    polls.map(({ length }) => length),
    [10, 10, 5, 2],
  );
  t.is(wakeUps(), 10);
});

test('a poll with a short interval does not wait for a shared wake-up', (t) => {
  const { pass, every } = pacedClock();
  const times = every(300);
  pass(1000);
  t.deepEqual(times, [300, 600, 900]);
});

test('a poll that another one cancels in the same wake-up does not run', (t) => {
  const { clock, pass } = pacedClock();
  const ran: string[] = [];
  pollAfter(clock, 500, () => (ran.push('first'), second[Symbol.dispose]()));
  const second = pollAfter(clock, 500, () => ran.push('second'));
  pass(2000);
  t.deepEqual(ran, ['first']);
});

test('no timer keeps the agent alive after the last poll is cancelled', (t) => {
  const { clock, timers } = pacedClock();
  pollAfter(clock, 1000, () => {})[Symbol.dispose]();
  t.is(timers.size, 0);
});

test('an idle agent suspends its polls until an event or new work, except those that must go on', (t) => {
  const { clock, pass, every } = pacedClock();
  let isIdle = true;
  let probes = 0;
  const probe = () => void (probes++, pollAfter(clock, 1000, probe, { evenAtRest: true }));
  const times = every(1000);
  const countIn = (ms: number) => ((times.length = 0), pass(ms), times.length);
  probe();
  clock.restWhile(() => isIdle);
  t.is(countIn(10_000), 9);
  t.is(countIn(60_000), 0);
  t.is(probes, 71);
  clock.wake();
  t.is(countIn(60_000), 9);
  isIdle = false;
  t.is(countIn(60_000), 60);
});
