// Detecting jobs that starve on their host.
import test from 'ava';
import { FairShare, shareOf } from '#runtime/jobs/job/core/fair-share.ts';

const JUDGED_MS = 10_000;

/** Runs two windows with these CPU and wait times each, and returns whether the job starved. */
function judged(got: number, waited: number, share: number): boolean {
  const shares = new FairShare();
  const saw = (times: number) =>
    shares.saw('job', 'n1 1', times * JUDGED_MS, { cpuMs: 500 + times * got, waitedMs: 70 + times * waited }, share);
  return [0, 1, 2].map(saw).at(-1) === true;
}

test('a runnable job starves if it gets less than a quarter of its share', (t) => {
  t.true(judged(0, 10_000, 1));
  t.true(judged(2400, 7600, 1));
  t.false(judged(2600, 7400, 1));
  t.false(judged(2400, 7600, 0.5), 'two jobs share the CPU');
  t.false(judged(0, 0, 1), 'the job sleeps');
  t.false(judged(300, 100, 1), 'the job sleeps most of the time');
  t.false(judged(100, 4000, 1), 'the job mostly sleeps, although it waits after each wakeup');
});

test('a verdict needs two full windows on one host with a known share', (t) => {
  const shares = new FairShare();
  const starving = (at: number) => ({ cpuMs: 0, waitedMs: at });
  t.false(shares.saw('job', 'n1 1', 0, starving(0), 1));
  t.false(shares.saw('job', 'n1 1', JUDGED_MS - 1, starving(JUDGED_MS - 1), 1));
  t.false(shares.saw('job', 'n2 2', JUDGED_MS, starving(JUDGED_MS), 1), 'the job has migrated');
  t.false(shares.saw('job', 'n2 2', 2 * JUDGED_MS, starving(2 * JUDGED_MS), undefined));
  t.false(shares.saw('job', 'n2 2', 3 * JUDGED_MS, starving(3 * JUDGED_MS), 1), 'a new window begins');
  t.false(shares.saw('job', 'n2 2', 4 * JUDGED_MS, starving(4 * JUDGED_MS), 1), 'one window is not enough');
  t.true(shares.saw('job', 'n2 2', 5 * JUDGED_MS, starving(5 * JUDGED_MS), 1));
  t.false(shares.saw('job', 'n2 2', 6 * JUDGED_MS, starving(6 * JUDGED_MS), 1), 'the count restarts after a verdict');
});

test('isolated windows without CPU time do not count as starvation', (t) => {
  const shares = new FairShare();
  const at = (times: number, cpuMs: number) =>
    shares.saw('job', 'n1 1', times * JUDGED_MS, { cpuMs, waitedMs: times * JUDGED_MS - cpuMs }, 1);
  const got = [0, 0, 9000, 9000, 18_000];
  t.deepEqual(
    got.map((cpuMs, times) => at(times, cpuMs)),
    got.map(() => false),
  );
});

test('the smallest share that the host promised in a window counts', (t) => {
  const shares = new FairShare();
  shares.saw('job', 'n1 1', 0, { cpuMs: 0, waitedMs: 0 }, 1);
  shares.saw('job', 'n1 1', JUDGED_MS, { cpuMs: 0, waitedMs: JUDGED_MS }, 1);
  shares.saw('job', 'n1 1', 1.5 * JUDGED_MS, { cpuMs: 1000, waitedMs: 1.5 * JUDGED_MS }, 0.1);
  t.false(shares.saw('job', 'n1 1', 2 * JUDGED_MS, { cpuMs: 1000, waitedMs: 2 * JUDGED_MS }, 1));
});

test('a share is a whole CPU unless the member is overloaded', (t) => {
  t.is(shareOf({ work: 0, cpus: 1 }), 1);
  t.is(shareOf({ work: 100, cpus: 1 }), 1);
  t.is(shareOf({ work: 400, cpus: 2 }), 0.5);
});
