import test from 'ava';
import { FairShare, shareOf } from '#runtime/job/core/fair-share.ts';

const JUDGED_MS = 10_000;

/** Looks at one job until it is judged: twice, after such times each. */
function judged(got: number, waited: number, share: number): boolean {
  const shares = new FairShare();
  const saw = (times: number) =>
    shares.saw('job', 'n1 1', times * JUDGED_MS, { cpuMs: 500 + times * got, waitedMs: 70 + times * waited }, share);
  return [0, 1, 2].map(saw).at(-1) === true;
}

test('who has a share and gets less than a quarter of it while it waits is starved', (t) => {
  t.true(judged(0, 10_000, 1));
  t.true(judged(2400, 7600, 1));
  t.false(judged(2600, 7400, 1));
  t.false(judged(2400, 7600, 0.5), 'two share that CPU');
  t.false(judged(0, 0, 1), 'it sleeps');
  t.false(judged(300, 100, 1), 'it sleeps most of the time');
  t.false(judged(100, 4000, 1), 'also where it waits for its turn each time it wakes up');
});

test('nobody is judged before its time, by another life, or by what its host did not say', (t) => {
  const shares = new FairShare();
  const starving = (at: number) => ({ cpuMs: 0, waitedMs: at });
  t.false(shares.saw('job', 'n1 1', 0, starving(0), 1));
  t.false(shares.saw('job', 'n1 1', JUDGED_MS - 1, starving(JUDGED_MS - 1), 1));
  t.false(shares.saw('job', 'n2 2', JUDGED_MS, starving(JUDGED_MS), 1), 'it moved');
  t.false(shares.saw('job', 'n2 2', 2 * JUDGED_MS, starving(2 * JUDGED_MS), undefined));
  t.false(shares.saw('job', 'n2 2', 3 * JUDGED_MS, starving(3 * JUDGED_MS), 1), 'it begins anew');
  t.false(shares.saw('job', 'n2 2', 4 * JUDGED_MS, starving(4 * JUDGED_MS), 1), 'once is nothing yet');
  t.true(shares.saw('job', 'n2 2', 5 * JUDGED_MS, starving(5 * JUDGED_MS), 1));
  t.false(shares.saw('job', 'n2 2', 6 * JUDGED_MS, starving(6 * JUDGED_MS), 1), 'then it begins anew');
});

test('a host that is busy for a moment lets nobody starve', (t) => {
  const shares = new FairShare();
  const at = (times: number, cpuMs: number) =>
    shares.saw('job', 'n1 1', times * JUDGED_MS, { cpuMs, waitedMs: times * JUDGED_MS - cpuMs }, 1);
  const got = [0, 0, 9000, 9000, 18_000];
  t.deepEqual(
    got.map((cpuMs, times) => at(times, cpuMs)),
    got.map(() => false),
  );
});

test('the least that a host said it had counts', (t) => {
  const shares = new FairShare();
  shares.saw('job', 'n1 1', 0, { cpuMs: 0, waitedMs: 0 }, 1);
  shares.saw('job', 'n1 1', JUDGED_MS, { cpuMs: 0, waitedMs: JUDGED_MS }, 1);
  shares.saw('job', 'n1 1', 1.5 * JUDGED_MS, { cpuMs: 1000, waitedMs: 1.5 * JUDGED_MS }, 0.1);
  t.false(shares.saw('job', 'n1 1', 2 * JUDGED_MS, { cpuMs: 1000, waitedMs: 2 * JUDGED_MS }, 1));
});

test('a share is a whole CPU where there is one for each, and a part where there is not', (t) => {
  t.is(shareOf({ work: 0, cpus: 1 }), 1);
  t.is(shareOf({ work: 100, cpus: 1 }), 1);
  t.is(shareOf({ work: 400, cpus: 2 }), 0.5);
});
