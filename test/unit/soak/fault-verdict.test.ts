// Tests how the outcome of a migration with an injected fault is judged.
import test from 'ava';
import type { Trial } from '../../helpers/jobs/faulty-move/trial.ts';
import { judge, type Outcome } from '../../helpers/jobs/faulty-move/verdict.ts';

const whole: Outcome = {
  status: 7,
  stderr: '',
  printed: [1, 2, 3],
  written: [1, 2, 3],
  ranOn: true,
  late: 0,
  moved: true,
  leftOver: [],
};
const gone: Outcome = {
  ...whole,
  status: 125,
  stderr: 'plumpos run: its host n1 was rebooted\n',
  printed: [1],
  ranOn: false,
};

function wrong(fate: Trial['fate'], outcome: Outcome, stays?: true): string[] {
  const trial = stays === undefined ? { fate } : { fate, stays };
  return judge(trial, outcome).map(({ kind, text }) => `${kind}: ${text}`);
}

test('a job that completes normally passes unless the case expects it to be lost', (t) => {
  t.deepEqual(wrong('whole', whole), []);
  t.deepEqual(wrong({ mayBeLost: 'n1' }, whole), []);
  t.deepEqual(wrong({ lost: 'n1' }, whole), ['lost: it ended with 7: ']);
});

test('status 125 passes only if it names the host that the case allows to fail', (t) => {
  t.deepEqual(wrong({ mayBeLost: 'n1' }, gone), []);
  t.deepEqual(wrong({ lost: 'n1' }, gone), []);
  t.deepEqual(wrong({ lost: 'n2' }, gone), ['lost: it ended with 125: plumpos run: its host n1 was rebooted']);
  t.deepEqual(wrong('whole', gone), ['lost: it ended with 125: plumpos run: its host n1 was rebooted']);
  t.deepEqual(wrong({ lost: 'n1' }, { ...gone, stderr: 'host n12' }), ['lost: it ended with 125: host n12']);
});

test('a repeated number, or one written after the end, shows that the job ran twice', (t) => {
  t.deepEqual(wrong('whole', { ...whole, written: [1, 2, 2, 3], printed: [1, 2, 3, 3] }), [
    'doubled: it printed 3 twice',
    'doubled: it wrote 2 twice',
  ]);
  t.deepEqual(wrong({ lost: 'n1' }, { ...gone, late: 4 }), ['doubled: 4 numbers came to its file after its end']);
});

test('a missing number or a stalled job counts as lost', (t) => {
  t.deepEqual(wrong('whole', { ...whole, printed: [1, 3, 4] }), ['lost: it printed 3 instead of 2']);
  t.deepEqual(wrong('whole', { ...whole, printed: [1, 2] }), ['lost: it printed 2 and wrote 3 numbers']);
  t.deepEqual(wrong('whole', { ...whole, ranOn: false }), ['lost: it did not run on']);
  t.deepEqual(wrong({ lost: 'n1' }, { ...gone, written: [2] }), ['lost: it wrote 2 instead of 1']);
});

test('leftover resources fail a case, even if the job ended with its home', (t) => {
  const leftOver = ['guest 0123abcd-2 on n1'];
  for (const fate of ['whole', 'ends with home'] as const)
    t.deepEqual(wrong(fate, { ...whole, leftOver }), ['left over: guest 0123abcd-2 on n1']);
  t.deepEqual(wrong('ends with home', { ...gone, status: undefined, stderr: '' }), []);
});

test('a case fails if a migration that must be refused succeeds', (t) => {
  t.deepEqual(wrong('whole', whole, true), ['moved: it was moved, where it must not be']);
  t.deepEqual(wrong('whole', { ...whole, moved: false }, true), []);
});
