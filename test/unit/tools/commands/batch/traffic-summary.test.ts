// What a batch says about the traffic of its hosts.
import { mkdirSync, mkdtempDisposableSync, realpathSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { trafficBetween, trafficLines } from '#runtime/tools/commands/batch/traffic-summary.ts';
import { groupLines } from '#runtime/tools/commands/batch/group-suggestion.ts';

const NONE = { bytes: 0, roundTrips: 0, delayMs: 0, busyMs: 0, opens: 0, samples: [] };
const SOME = { ...NONE, bytes: 138 * 2 ** 20, roundTrips: 9000 };
const BATCH = { jobsMs: 30_000, begunMs: Number.POSITIVE_INFINITY, ownPaths: [], home: undefined };

test('a batch that ran at home says nothing, and any other says how much was read', (t) => {
  t.deepEqual(trafficLines(NONE, 10_000, BATCH), []);
  t.deepEqual(trafficLines({ ...SOME, busyMs: 4000, delayMs: 9000 }, 10_000, BATCH), [
    'your hosts read 138 MB from this PC, and waited for 9000 round trips',
  ]);
});

test('a batch names the link or the round trips as its limit', (t) => {
  t.regex(trafficLines({ ...SOME, busyMs: 9000, delayMs: 20_000 }, 10_000, BATCH)[1]!, /link was the limit.* 90 %/);
  t.regex(trafficLines({ ...SOME, delayMs: 15_000 }, 10_000, BATCH)[1]!, /round trips were the limit.* 50 %/);
});

test('a batch counts only its own time, also if the counters have begun again', (t) => {
  const samples = [5, 20].map((open) => ({ open, path: '/f' }));
  const after = { ...NONE, bytes: 30, opens: 25, samples };
  t.like(trafficBetween({ ...NONE, bytes: 10, opens: 10 }, after), { bytes: 20, opens: 15, samples: [samples[1]] });
  t.deepEqual(trafficBetween({ ...NONE, bytes: 40, opens: 10 }, after), after);
});

test('a declaration is suggested where it pays, and never for a directory with results', (t) => {
  using temporary = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-suggestion-'));
  const env = path.join(realpathSync(temporary.path), 'my env');
  mkdirSync(`${env}/lib/__pycache__`, { recursive: true });
  writeFileSync(`${env}/lib/__pycache__/m.pyc`, '');
  const traffic = { ...SOME, opens: 6000, delayMs: 9000, samples: [{ open: 1, path: `${env}/lib/m.py` }] };
  const suggestion = (batch = {}, more = {}) =>
    trafficLines({ ...traffic, ...more }, 10_000, { ...BATCH, ...batch }).find((line) => line.includes('--installed'));
  t.is(suggestion(), undefined, 'nothing marks it as software');
  mkdirSync(`${env}/conda-meta`);
  t.is(suggestion({ begunMs: 0 }), `to save round trips, run: plumpos mounts --installed '${env}'`);
  t.is(suggestion({ jobsMs: 3_600_000 }), undefined, 'the jobs are long');
  t.is(suggestion({}, { opens: 100 }), undefined, 'they open few files');
  t.is(suggestion({ home: env }), undefined);
  t.is(suggestion({ ownPaths: [`${env}/lib`] }), undefined);
  writeFileSync(`${env}/lib/result`, '');
  t.is(suggestion({ begunMs: 0 }), undefined);
  t.not(suggestion(), undefined);
});

test('groups are suggested only if the starts kept the agent busy, and fill whole rounds', (t) => {
  const starts = { jobs: 5200, slots: 130, groupSize: 1 };
  const times = { elapsedMs: 80_000, jobsMs: 5_200_000, agentBusyMs: 60_000 };
  t.regex(
    groupLines(starts, times).join(),
    /65 jobs a second, which took 75 % .*add -n 14 if your command handles several inputs/,
  );
  t.regex(groupLines({ ...starts, groupSize: 2 }, times).join(), /add -n 28 /);
  t.deepEqual(groupLines(starts, { ...times, agentBusyMs: 8000 }), []);
  t.deepEqual(groupLines({ ...starts, jobs: 800 }, times), []);
});
