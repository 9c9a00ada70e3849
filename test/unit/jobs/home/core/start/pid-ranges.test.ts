// Tests where a home lets the PIDs of its jobs start.
import test from 'ava';
import { type OwnPids, takePidRange } from '#runtime/jobs/home/core/start/pid-ranges.ts';

const spaceOf = (own: Partial<OwnPids>) => ({
  position: 12_345,
  own: () => ({ max: 2 ** 22, last: 5000, inUse: [], ...own }),
});
const jobAt = (firstPid: number) => ({ spec: { firstPid } });
const distance = (pids: number[], to: number) => Math.min(...pids.map((pid) => Math.abs(pid - to)));

/** Starts jobs, of which the last `running` ones are alive at any time. */
function starts(own: Partial<OwnPids>, count: number, running = 8): number[] {
  const space = spaceOf(own);
  const taken: number[] = [];
  while (taken.length < count) taken.push(takePidRange(space, taken.slice(-running).map(jobAt), []));
  return taken;
}

test('the ranges of 2,000 jobs are hundreds of PIDs apart, and differ in their low 15 bits', (t) => {
  const taken = starts({}, 2000);
  t.true(taken.every((start, index) => distance(taken.slice(0, index), start) > 300));
  t.is(new Set(taken.map((start) => start % 32_768)).size, 2000);
});

test("ranges avoid a long job, restored processes, home's processes and home's counter", (t) => {
  const space = spaceOf({ last: 4_190_000, inUse: [3_000_000] });
  const long = { ...jobAt(1_000_000), restoredPids: [2_000_000] };
  const taken = Array.from({ length: 5000 }, () => takePidRange(space, [long], []));
  t.true(distance(taken, 1_000_000) > 40_000);
  t.true(Math.min(distance(taken, 2_000_000), distance(taken, 3_000_000)) > 4000);
  t.true(distance(taken, 4_190_000) > 100_000);
  t.true(Math.min(...taken) > 500_000, "home's counter is about to wrap around");
});

test('2,400 running jobs get different starts below any pid_max', (t) => {
  for (const max of [32_768, 99_999]) {
    const taken = starts({ max }, 2400, 2400);
    t.is(new Set(taken).size, 2400);
    t.true(Math.max(...taken) < 0.75 * max);
  }
});

test('ranges shrink for a member with a lower pid_max only if jobs can move there', (t) => {
  const highest = (criu: string) => {
    const space = spaceOf({});
    const member = { self: false, state: 'alive', criu, pidMax: 32_768 } as const;
    return Math.max(...Array.from({ length: 100 }, () => takePidRange(space, [], [member])));
  };
  t.true(highest('4.1') < 32_768);
  t.true(highest('') > 32_768);
});
