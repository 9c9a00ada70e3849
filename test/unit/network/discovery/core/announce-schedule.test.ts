// Tests the timing rules of discovery.
import test from 'ava';
import {
  announceIntervalMs,
  answerDelayMs,
  needsBroadcast,
} from '#runtime/network/discovery/core/announce-schedule.ts';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';

test('the announcement interval grows with the cluster, so that the total stays near one per second', (t) => {
  t.is(announceIntervalMs(1, 0.5), 10_000);
  t.is(announceIntervalMs(10, 0.5), 10_000);
  t.is(announceIntervalMs(50, 0.5), 50_000);
  t.is(announceIntervalMs(1_000_000, 0.5), 600_000);
  t.true(announceIntervalMs(5, 0) < announceIntervalMs(5, 0.99), 'the interval has jitter');
});

test('all members of a small cluster answer a search, and about 16 of a large one', (t) => {
  t.true((answerDelayMs(2, [0.99, 0.99]) ?? 1e9) <= 40);
  const random = seededRandom(1);
  const delays = Array.from({ length: 10_000 }, () => answerDelayMs(10_000, [random(), random()]));
  const answers = delays.filter((delay) => delay !== undefined);
  t.true(answers.length > 4 && answers.length < 40, `${answers.length} answers`);
  t.true(Math.max(...answers) <= 320);
});

test('broadcasting starts when no multicast is heard, and stops when one is', (t) => {
  const heard = { started: 0, multicast: undefined, broadcast: undefined };
  t.false(needsBroadcast(heard, 1, 1000), 'multicast gets a grace period');
  t.true(needsBroadcast(heard, 1, 3000));
  t.false(needsBroadcast({ ...heard, multicast: 2900 }, 2, 3000));
  t.true(needsBroadcast({ ...heard, multicast: 2900 }, 2, 60_000), 'multicast stopped working');
  t.true(
    needsBroadcast({ ...heard, multicast: 2900, broadcast: 2950 }, 2, 3000),
    'a broadcasting peer may not hear our multicasts',
  );
});
