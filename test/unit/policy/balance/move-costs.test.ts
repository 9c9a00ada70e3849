import test from 'ava';
import { movePays, moveSeconds, runningSeconds } from '#runtime/policy/balance/core/offload/move-cost.ts';
import { MoveCosts } from '#runtime/policy/balance/move-costs.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

/** Returns the estimated duration of a migration of `memoryMB` after migrations of the sizes in `seen`. */
function estimated(memoryMB: number, seen: readonly number[], took: (memoryMB: number) => number): number {
  const costs = new MoveCosts(new VirtualClock());
  for (let i = 0; i < 10; i++) for (const size of seen) costs.record(took(size), size);
  const { fixedS, linkMBs } = costs.now;
  return fixedS + memoryMB / linkMBs;
}

const about = (seconds: number, expected: number) => Math.abs(seconds - expected) < 0.15 * expected;

test('the migration time is learned from recent migrations, on slow and fast links and PCs', (t) => {
  const slowLink = (mb: number) => 1 + mb / 12.5;
  t.true(about(estimated(500, [500], slowLink), slowLink(500)));
  t.true(about(estimated(500, [16, 500, 30], slowLink), slowLink(500)));
  const fastLink = (mb: number) => 0.5 + mb / 900;
  t.true(about(estimated(3000, [16, 500, 3000], fastLink), fastLink(3000)));
  const slowPc = (mb: number) => 12 + mb / 50;
  t.true(about(estimated(16, [16], slowPc), slowPc(16)));
});

test('a single very slow migration has a limited effect on the estimate', (t) => {
  const costs = new MoveCosts(new VirtualClock());
  costs.record(100_000, 500);
  costs.record(100_000, 1);
  t.true(costs.now.linkMBs > 3 && costs.now.fixedS < 10, JSON.stringify(costs.now));
});

test('old observations fade, so the estimate for a slow link recovers', (t) => {
  const clock = new VirtualClock();
  const costs = new MoveCosts(clock);
  for (let i = 0; i < 10; i++) costs.record(150, 300);
  t.true(costs.now.linkMBs < 3);
  clock.pass(3_600_000);
  t.true(costs.now.linkMBs > 25, JSON.stringify(costs.now));
});

test('the CPU cost of a migration has a minimum, and rises with slow migrations', (t) => {
  const costs = new MoveCosts(new VirtualClock());
  t.is(costs.at(500).cpuS, 1);
  for (let i = 0; i < 20; i++) costs.record(25, 1);
  t.true(about(costs.at(1000).cpuS, 2.5));
});

test('a large job migrates sooner if such jobs have kept running, and its host has a CPU to spare', (t) => {
  const pays = (stillS: number, cpus: number) => {
    const costs = new MoveCosts(new VirtualClock());
    for (let i = 0; i < 20; i++) costs.record(21, 1000, stillS);
    const cost = costs.at(10_000);
    const times = { moveS: moveSeconds(1000, cost), runningS: runningSeconds(1000, cost, cpus) };
    const [busy, idle] = [
      { work: 200 * cpus, cpus, speed: 10_000 },
      { work: 0, cpus, speed: 10_000 },
    ];
    return movePays(busy, idle, { weight: 100, leftS: 35, cpuS: 1, ...times });
  };
  t.deepEqual([pays(21, 4), pays(1, 4), pays(1, 1)], [false, true, false]);
});
