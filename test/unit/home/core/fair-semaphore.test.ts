// How FairSemaphore shares its slots and its queue between users.
import test from 'ava';
import { FairSemaphore } from '#runtime/home/core/fair-semaphore.ts';

const never = new AbortController().signal;

test('a user with many jobs blocks neither the next slot nor the queue for a user with none', async (t) => {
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
  t.is(inside.at(-1), 'b1', 'alice came first, but already holds a slot');
  turnstile.leave('alice');
  await settle();
  t.is(inside.at(-1), 'a3');
});

test('one user must leave some slots free, and each waiter learns its position', async (t) => {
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
  t.is(inside.filter((who) => who === 'bob').length, 2, 'bob enters although alice is waiting');
  t.deepEqual(told, [...[0, 1, 2, 3, 4, 5].map((before) => `alice ${before}`), 'bob 0']);
  turnstile.leave('alice');
  await settle();
  t.is(inside.at(-1), 'bob');
});
