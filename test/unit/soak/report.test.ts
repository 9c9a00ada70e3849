// Tests the classification of migrations and the report of `plumpos soak migrate`.
import test from 'ava';
import { moveResult } from '../../soak/migrate/move-result.ts';
import { reportOf, reportText, type Tally } from '../../soak/migrate/report.ts';

const done = (frozenMs: number, totalMs: number) =>
  ({ kind: 'done', from: 'n1', to: 'n2', frozenMs, totalMs }) as const;

test("the agent's answer is classified as done, refused or failed", (t) => {
  const body = { id: '0123abcd', pid: 7, from: 'n1', to: 'n2', bytes: 5, frozenMs: 700, totalMs: 9000 };
  t.deepEqual(moveResult({ status: 200, body }), done(700, 9000));
  const kindOf = (status: number, code: string) => moveResult({ status, body: { error: { code, message: 'why' } } });
  t.deepEqual(kindOf(503, 'PLUMP_BUSY'), { kind: 'refused', cause: 'why' });
  t.deepEqual(kindOf(409, 'PLUMP_REFUSED'), { kind: 'refused', cause: 'why' });
  t.deepEqual(kindOf(503, 'PLUMP_UNREACHABLE'), { kind: 'failed', cause: 'why' });
  t.deepEqual(moveResult({ status: 0, body: undefined }), { kind: 'failed', cause: "home's agent did not answer" });
});

test('the report counts moves by cause and jobs by verdict', (t) => {
  const tally: Tally = {
    moves: [
      ...Array.from({ length: 100 }, (_, index) => done(index + 1, 10 * (index + 1))),
      { kind: 'refused', cause: 'n2 is dead' },
      { kind: 'refused', cause: 'n1 is dead' },
      { kind: 'failed', cause: 'job 0123abcd on fd00::1a timed out after 1.5 s' },
    ],
    verdicts: [
      { fate: 'right' },
      { fate: 'right' },
      { fate: 'gone', cause: 'host' },
      { fate: 'gone', cause: 'host' },
      { fate: 'gone', cause: 'dumpingCriu' },
      { fate: 'lost', why: 'status 1: ' },
      { fate: 'lost', why: 'the job hangs', isHung: true },
    ],
    faults: { cut: 2 },
    faultsInMoves: 1,
    leftOver: [],
    evidence: ['/tmp/s0-1'],
  };
  const report = reportOf(tally, 7, 61.4);
  t.deepEqual(report, {
    seed: 7,
    seconds: 61,
    moves: { done: 100, refused: 2, failed: 1 },
    causes: { refused: { 'n… is dead': 2 }, failed: { 'job … on … timed out after … s': 1 } },
    freezeMs: { p50: 50, p99: 99 },
    totalMs: { p50: 500, p99: 990 },
    faults: { cut: 2 },
    faultsInMoves: 1,
    jobs: { right: 2, gone: 3 },
    goneWith: { host: 2, home: 0, dumpingCriu: 1 },
    lost: 2,
    wrong: 1,
    hung: 1,
    doubled: 0,
    leftOver: [],
    evidence: ['/tmp/s0-1'],
  });
  t.is(
    reportText(report),
    `moves    100 done, 2 refused, 1 failed
         refused: 2 × n… is dead
         failed: 1 × job … on … timed out after … s
frozen   p50 0.1 s, p99 0.1 s
whole    p50 0.5 s, p99 1.0 s
faults   2 × cut; 1 during a move
jobs     2 right, 3 gone, 1 wrong, 1 hung, 0 doubled
gone     2 with their host, 0 with their home, 1 with their dumping CRIU
files    /tmp/s0-1
seed 7, 61 s
`,
  );
});

test('a run without moves reports zeros', (t) => {
  const { freezeMs, moves } = reportOf(
    { moves: [], verdicts: [], faults: {}, faultsInMoves: 0, leftOver: [], evidence: [] },
    1,
    0,
  );
  t.deepEqual({ freezeMs, moves }, { freezeMs: { p50: 0, p99: 0 }, moves: { done: 0, refused: 0, failed: 0 } });
});
