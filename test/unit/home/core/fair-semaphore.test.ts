import test from 'ava';
import { FairSemaphore } from '#runtime/home/core/fair-semaphore.ts';

const never = new AbortController().signal;

test('who has many jobs does not keep the next place from who has none, nor the queue', async (t) => {
  const turnstile = new FairSemaphore(
    () => 2,
    () => 4,
  );
  const inside: string[] = [];
  const come = (who: string, name: string) =>
    turnstile
      .enter(never, () => {}, who)
      .then(
        () => void inside.push(name),
        () => void inside.push(`${name} is refused`),
      );
  for (const name of ['a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'a7']) void come('alice', name);
  void come('bob', 'b1');
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  await settle();
  t.deepEqual(inside.toSorted(), ['a1', 'a2', 'a7 is refused']);
  turnstile.leave('alice');
  await settle();
  t.is(inside.at(-1), 'b1', 'she came first, but has one inside');
  turnstile.leave('alice');
  await settle();
  t.is(inside.at(-1), 'a3');
});

test('one who fills all places that she may have leaves some for others, and each hears how many are before him', async (t) => {
  const turnstile = new FairSemaphore(
    () => 16,
    () => 100,
  );
  const inside: string[] = [];
  const told: string[] = [];
  const come = (who: string) =>
    turnstile.enter(never, (before) => void told.push(`${who} ${before}`), who).then(() => void inside.push(who));
  for (let i = 0; i < 20; i++) void come('alice');
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  await settle();
  t.is(inside.length, 14);
  for (let i = 0; i < 3; i++) void come('bob');
  await settle();
  t.is(inside.filter((who) => who === 'bob').length, 2, 'at once, whoever waits already');
  t.deepEqual(told, [...[0, 1, 2, 3, 4, 5].map((before) => `alice ${before}`), 'bob 0']);
  turnstile.leave('alice');
  await settle();
  t.is(inside.at(-1), 'bob');
});
