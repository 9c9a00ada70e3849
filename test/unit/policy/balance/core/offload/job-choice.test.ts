import test from 'ava';
import { bestFitting, chooseJobs, mayLeave } from '#runtime/policy/balance/core/offload/job-choice.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';
import { jobFacts } from '../../../../../helpers/policy/balance-room.ts';

const NOW = 100_000;
const may = (patch: Parameters<typeof jobFacts>[1], reason: 'load' | 'memory' = 'load') =>
  mayLeave(jobFacts(1, patch), reason, NOW, BALANCE);

test('a job may migrate one second after its start and ten seconds after each migration', (t) => {
  t.true(may({}));
  t.false(may({ startedMs: NOW - 900 }));
  t.true(may({ startedMs: NOW - 1000 }));
  t.false(may({ movedMs: NOW - 9900 }));
  t.true(may({ movedMs: NOW - 10_000 }));
});

test('no job migrates three times within a minute', (t) => {
  t.false(may({ movedMs: NOW - 15_000, movedBeforeMs: NOW - 40_000 }));
  t.true(may({ movedMs: NOW - 15_000, movedBeforeMs: NOW - 60_000 }));
});

test('locked, interactive and I/O-bound jobs do not migrate for load', (t) => {
  t.false(may({ pinned: true }));
  t.false(may({ ttyMs: NOW - 5000 }));
  t.true(may({ ttyMs: NOW - 60_000 }), 'the terminal has been idle for a minute');
  t.false(may({ weight: 10 }));
  t.false(may({ hints: ['iojob'] }));
});

test('memory pressure overrides everything but a lock', (t) => {
  t.true(may({ startedMs: NOW, ttyMs: NOW, weight: 0 }, 'memory'));
  t.false(may({ pinned: true }, 'memory'));
});

test('a job in cooldown may still be evicted under memory pressure', (t) => {
  t.false(may({ resting: true }));
  t.true(may({ resting: true }, 'memory'));
});

test('jobs that never migrated are chosen first, then those that gain most for their size', (t) => {
  const jobs = [
    jobFacts(1, { movedMs: NOW - 20_000 }),
    jobFacts(2, { memoryMB: 500 }),
    jobFacts(3),
    jobFacts(4, { weight: 200 }),
    jobFacts(5, { pinned: true }),
  ];
  t.deepEqual(
    chooseJobs(jobs, 'load', 4, NOW, BALANCE).map(({ id }) => id),
    [4, 3, 2, 1],
  );
  t.deepEqual(
    chooseJobs(jobs, 'load', 1, NOW, BALANCE).map(({ id }) => id),
    [4],
  );
});

test('memory pressure evicts the smallest guest that frees enough, otherwise the largest', (t) => {
  const jobs = [10, 200, 300, 50].map((memoryMB, i) => jobFacts(i, { memoryMB, home: i === 1 ? 0 : 9 }));
  const fits = (shortMB: number) => bestFitting(jobs, 0, shortMB, NOW, BALANCE)?.id;
  t.is(fits(40), 3);
  t.is(fits(150), 2, 'job 1 is at home');
  t.is(fits(1000), 2);
  t.is(bestFitting(jobs.slice(1, 2), 0, 100, NOW, BALANCE)?.id, 1, 'without guests a job of this home is evicted');
  t.is(
    bestFitting([jobFacts(0, { memoryMB: 2, home: 9 })], 0, 100, NOW, BALANCE),
    undefined,
    'a tiny job is not evicted',
  );
});
