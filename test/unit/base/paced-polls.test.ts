// Polls keep their interval on a fast PC, and become rarer on a slow one.
import test from 'ava';
import type { Clock } from '#runtime/base/clock.ts';
import { pollAfter, withPacedPolls } from '#runtime/base/paced-polls.ts';

/** Runs one poll with an interval of a second on a clock that the poll's own work advances. */
function poller() {
  let now = 0;
  let due = { atMs: 0, action: () => {} };
  const base: Clock = {
    now: () => now,
    wall: () => now,
    after(ms, action) {
      due = { atMs: now + ms, action };
      return { [Symbol.dispose]() {} };
    },
  };
  const clock = withPacedPolls(base);
  /** Returns the interval after a minute of polls that each take `workMs`. */
  const intervalWith = (workMs: number) => {
    for (const until = now + 60_000; now < until; due.action()) {
      pollAfter(clock, 1000, () => (now += workMs));
      now = due.atMs;
    }
    pollAfter(clock, 1000, () => {});
    return due.atMs - now;
  };
  return { clock, intervalWith, nextInMs: () => due.atMs - now };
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
  const { clock, intervalWith, nextInMs } = poller();
  intervalWith(900);
  clock.after(1000, () => {});
  t.is(nextInMs(), 1000);
});
