// Tests the verdicts on soak jobs: right, gone, lost and doubled.
import test from 'ava';
import type { JobPlan } from '../../soak/migrate/kinds.ts';
import { judge, type Outcome } from '../../soak/migrate/verdict.ts';

const plan: JobPlan = { id: 's0-1', kind: 'perl', ticks: 4, where: '--best' };
const whole: Outcome = {
  status: 4,
  out: ['1', '2', '3', '4', 'whole'],
  err: [],
  seen: ['1', '2', '3', '4'],
  killedHosts: [],
};
const gone: Outcome = {
  status: 125,
  out: ['1', '2'],
  err: ['plumpos run: its host n2 was rebooted'],
  seen: ['1', '2', '3'],
  killedHosts: ['n2'],
};
const fateOf = (outcome: Outcome, of = plan) => judge(of, outcome).fate;

test('a job with the expected output and status is right', (t) => {
  t.is(fateOf(whole), 'right');
  t.is(fateOf({ ...whole, status: 0, seen: [] }, { ...plan, kind: 'stream' }), 'right');
});

test('a job with a checkpoint may repeat its file once per power cut, but never its output, and is never gone', (t) => {
  const resumed = { ...whole, seen: ['1', '2', '3', '2', '3', '4'], killedHosts: ['n2'], hasCheckpoint: true };
  t.deepEqual(judge(plan, resumed), { fate: 'right', isResumed: true });
  t.is(fateOf({ ...resumed, killedHosts: [] }), 'doubled');
  t.is(fateOf({ ...resumed, seen: ['1', '2', '2', '3', '3', '4'] }), 'doubled');
  t.is(fateOf({ ...resumed, out: ['1', '2', '2', '3', '4', 'whole'] }), 'doubled');
  t.is(fateOf({ ...resumed, seen: ['1', '2', '4'] }), 'lost');
  t.is(fateOf({ ...gone, hasCheckpoint: true }), 'lost');
});

test('a job that repeats a number is doubled', (t) => {
  t.deepEqual(judge(plan, { ...whole, out: ['1', '2', '2', '3', '4', 'whole'] }), {
    fate: 'doubled',
    why: "'2' is there twice",
  });
  t.is(fateOf({ ...whole, seen: ['1', '2', '3', '3', '4'] }), 'doubled');
  t.is(fateOf({ ...gone, seen: ['1', '2', '1'] }), 'doubled');
});

test('a job with a wrong status, wrong output or no end is lost', (t) => {
  t.is(fateOf({ ...whole, status: 5 }), 'lost');
  t.is(fateOf({ ...whole, status: undefined }), 'lost');
  t.is(fateOf({ ...whole, out: ['1', '2', '4', 'whole'] }), 'lost');
  t.is(fateOf({ ...whole, out: [...whole.out, 'more'] }), 'lost');
  t.is(fateOf({ ...whole, out: ['1', '2', '3', '4', 'lost something'] }), 'lost');
  t.is(fateOf({ ...whole, seen: ['1', '2', '3'] }), 'lost');
});

test('status 125 is accepted only if it names a host that lost power while it held the job', (t) => {
  t.is(fateOf(gone), 'gone');
  t.is(fateOf({ ...gone, killedHosts: [] }), 'lost');
  t.is(fateOf({ ...gone, killedHosts: ['n1'] }), 'lost');
  t.is(fateOf({ ...gone, err: ['plumpos run: no agent'] }), 'lost');
  t.is(fateOf({ ...gone, err: ['plumpos run: its host n22 was rebooted'] }), 'lost');
});

test('a job that is gone must have printed a correct prefix, whose last line may be truncated', (t) => {
  t.is(fateOf({ ...gone, out: [] }), 'gone');
  t.is(fateOf({ ...gone, out: ['1', '3'] }), 'lost');
  t.is(fateOf({ ...gone, out: ['1', '2', '3', '4', 'who'] }), 'gone');
  t.is(fateOf({ ...gone, out: ['1', 'x'] }), 'lost');
});

test('a loss is attributed to the host, the home or the dumping CRIU', (t) => {
  const unexplained = { ...gone, killedHosts: [], err: ['plumpos run: n1 could not resume the job after an abort'] };
  t.deepEqual(judge(plan, gone), { fate: 'gone', cause: 'host' });
  t.deepEqual(judge(plan, { ...unexplained, isCriuKilled: true }), { fate: 'gone', cause: 'dumpingCriu' });
  t.deepEqual(judge(plan, { ...unexplained, status: undefined, isHomeKilled: true }), { fate: 'gone', cause: 'home' });
  t.is(fateOf(unexplained), 'lost');
  t.is(fateOf({ ...unexplained, isHomeKilled: true }), 'lost', 'it had ended before its home');
});

test('no fault excuses a crash, a gap or a repetition', (t) => {
  const harm = { killedHosts: ['n2'], isCriuKilled: true, isHomeKilled: true };
  t.is(fateOf({ ...gone, ...harm, status: 139 }), 'lost');
  for (const status of [125, undefined]) {
    t.is(fateOf({ ...gone, ...harm, status, out: ['1', '3'] }), 'lost');
    t.is(fateOf({ ...gone, ...harm, status, seen: ['1', '3'] }), 'lost');
    t.is(fateOf({ ...gone, ...harm, status, out: ['1', '2', '2'] }), 'doubled');
    t.is(fateOf({ ...gone, ...harm, status, seen: ['1', '2', '2'] }), 'doubled');
  }
});

test('a truncated last line is no repetition', (t) => {
  const out = ['1', '2', '3', '4', '5', '6', '7', '8', '9', '10', '11', '1'];
  t.is(fateOf({ ...gone, out }, { ...plan, ticks: 20 }), 'gone');
});

test('a job without an end hangs, even if its host was killed', (t) => {
  t.like(judge(plan, { ...gone, status: undefined }), { fate: 'lost', isHung: true });
});

test("a job is wrong if another process won its lock before the job's last write", (t) => {
  const locking: JobPlan = { ...plan, kind: 'busy' };
  const fate = (outcome: Outcome, ...seen: string[]) => fateOf({ ...outcome, seen }, locking);
  const ended = { ...whole, status: 8 };
  t.is(fate(ended, '1', '2', '3', '4', 'unlocked'), 'right');
  t.is(fate(ended, '1', '2', 'unlocked', '3', '4'), 'lost');
  t.is(fate(ended, '1', '2', '3', '4'), 'lost');
  t.is(fate(gone, '1', '2', 'unlocked'), 'gone');
  t.is(fate(gone, '1', '2', 'unlocked', '3'), 'lost');
});
