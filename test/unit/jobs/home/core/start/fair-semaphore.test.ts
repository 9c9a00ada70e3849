// How FairSemaphore shares its slots and its queue between users.
import test from 'ava';
import { FairSemaphore } from '#runtime/jobs/home/core/start/fair-semaphore.ts';

const never = new AbortController().signal;

test('a user with many jobs blocks neither the next slot nor the queue for a user with none', async (t) => {
  const semaphore = new FairSemaphore(
    () => 2,
    () => 4,
  );
  const admitted: string[] = [];
  const request = (user: string, name: string) =>
    semaphore
      .enter(never, () => {}, user)
      .then(
        () => void admitted.push(name),
        () => void admitted.push(`${name} is refused`),
      );
  for (const name of ['a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'a7']) void request('alice', name);
  void request('bob', 'b1');
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  await settle();
  t.deepEqual(admitted.toSorted(), ['a1', 'a2', 'a7 is refused']);
  semaphore.leave('alice');
  await settle();
  t.is(admitted.at(-1), 'b1', 'alice came first, but already holds a slot');
  semaphore.leave('alice');
  await settle();
  t.is(admitted.at(-1), 'a3');
});

test('one user must leave some slots free, and each waiter learns its position', async (t) => {
  const semaphore = new FairSemaphore(
    () => 16,
    () => 100,
  );
  const admitted: string[] = [];
  const positions: string[] = [];
  const request = (user: string) =>
    semaphore
      .enter(never, (ahead) => void positions.push(`${user} ${ahead}`), user)
      .then(() => void admitted.push(user));
  for (let i = 0; i < 20; i++) void request('alice');
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  await settle();
  t.is(admitted.length, 14);
  for (let i = 0; i < 3; i++) void request('bob');
  await settle();
  t.is(admitted.filter((user) => user === 'bob').length, 2, 'bob enters although alice is waiting');
  t.deepEqual(positions, [...[0, 1, 2, 3, 4, 5].map((ahead) => `alice ${ahead}`), 'bob 0']);
  semaphore.leave('alice');
  await settle();
  t.is(admitted.at(-1), 'bob');
});
