import test from 'ava';
import { expectedDemand, expectedGrowthMB } from '#runtime/policy/balance/core/queue/expected-use.ts';

const traits = { hints: [], locked: false, ageMs: 0, expected: { cpuPercent: 600, memoryBytes: 500 * 2 ** 20 } };

test('a young job counts as the CPUs and memory that its batch expects, and an older one as measured', (t) => {
  t.deepEqual([expectedDemand(traits, 1000, 8), expectedDemand(traits, 1000, 4)], [600, 400]);
  t.is(expectedGrowthMB(traits, 1000, 100), 400);
  t.deepEqual([expectedDemand(traits, 60_000, 8), expectedGrowthMB(traits, 60_000, 100)], [undefined, 0]);
});
