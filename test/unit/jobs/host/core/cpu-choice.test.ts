import test from 'ava';
import { chooseCpus } from '#runtime/jobs/host/core/cpu-choice.ts';

/** Two fast cores with two threads each, and two efficiency cores. */
const HYBRID = [
  ...[0, 1, 2, 3].map((cpu) => ({ cpu, siblings: [cpu & 2, (cpu & 2) + 1], maxKHz: 4_000_000 })),
  ...[4, 5].map((cpu) => ({ cpu, siblings: [cpu], maxKHz: 3_000_000 })),
];

test('jobs get the fast cores, then the efficiency cores, and then second threads', (t) => {
  const taken: number[] = [];
  while (taken.length < 6) taken.push(...chooseCpus(HYBRID, 1, taken));
  t.deepEqual(taken, [3, 1, 5, 4, 2, 0]);
});

test('a wide job gets whole cores while there are some, and never more CPUs than exist', (t) => {
  t.deepEqual(chooseCpus(HYBRID, 3, []), [1, 3, 5]);
  t.deepEqual(chooseCpus(HYBRID, 64, []), [0, 1, 2, 3, 4, 5]);
});

test('a CPU is shared only when none is free', (t) => {
  t.deepEqual(chooseCpus(HYBRID, 2, [0, 1, 3, 4, 5]), [2, 5]);
});

test('a job keeps a CPU that is as good as any, and leaves a shared core for a free one', (t) => {
  t.deepEqual(chooseCpus(HYBRID, 1, [], [0]), [0]);
  t.deepEqual(chooseCpus(HYBRID, 1, [1], [0]), [3]);
});
