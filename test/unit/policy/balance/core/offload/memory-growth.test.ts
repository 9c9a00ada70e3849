import test from 'ava';
import { MemoryGrowth } from '#runtime/policy/balance/core/offload/memory-growth.ts';

/** Feeds one reading per second for a single guest. */
function read(growth: MemoryGrowth, sizes: readonly number[], from = 0): void {
  for (const [second, memoryMB] of sizes.entries())
    growth.update(1000 * (from + second), [{ key: 'a', runs: true, memoryMB }]);
}

test('a steadily growing guest is reported some seconds before memory runs out', (t) => {
  const growth = new MemoryGrowth();
  read(growth, [10, 20, 30, 40]);
  t.is(growth.outgrownMB(300), 0, 'plenty of memory is free');
  t.is(growth.outgrownMB(95), 40, 'it grows by 50 MB in five seconds, and 48 MB must stay free');
});

test('a one-time allocation and slow growth are ignored', (t) => {
  const started = new MemoryGrowth();
  read(started, [0, 100, 100, 100, 100]);
  t.is(started.outgrownMB(60), 0);
  const slow = new MemoryGrowth();
  read(slow, [100, 100.2, 100.4, 100.6]);
  t.is(slow.outgrownMB(49), 0);
});

test('the smallest growing guest is reported, and guests that left are forgotten', (t) => {
  const growth = new MemoryGrowth();
  for (const second of [0, 1, 2, 3])
    growth.update(1000 * second, [
      { key: 'a', runs: true, memoryMB: 80 + 10 * second },
      { key: 'b', runs: true, memoryMB: 50 + 10 * second },
      { key: 'c', runs: false, memoryMB: 0 },
    ]);
  t.is(growth.outgrownMB(90), 80);
  growth.update(4000, []);
  t.is(growth.outgrownMB(0), 0);
});
