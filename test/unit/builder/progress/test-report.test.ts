// Tests the text and JSON reports of `plumpos test`.
import test from 'ava';
import { jsonReport, textReport } from '#builder/progress/test-report.ts';
import { builderVerbs } from '#builder/commands/verbs.ts';
import { runProgram } from '#runtime/common/cli/cli.ts';

function recorder() {
  const out: string[] = [];
  const err: string[] = [];
  const io = {
    env: {},
    cwd: '/',
    interactive: false,
    terminal: false,
    signal: new AbortController().signal,
    out: (text: string) => void out.push(text),
    err: (line: string) => void err.push(line),
  };
  return { io, out, err };
}

const GOOD = { kind: 'unit', name: 'a lease is renewed', passed: true, notes: '# 3 packets', seconds: 0.2 };
const BAD = {
  kind: 'boot',
  name: 'BIOS CD',
  passed: false,
  notes: '  message: not ready\n# a console\n',
  seconds: 41.7,
};

test('the JSON report has one object per test and ends with the result', (t) => {
  const { io, out, err } = recorder();
  const report = jsonReport(io);
  for (const outcome of [GOOD, BAD]) report.test(outcome);
  report.notice('in a virtual PC');
  report.kind('boot', 61.2);
  report.result(1, 1, 61.4);
  t.deepEqual(
    out.map((line) => JSON.parse(line) as unknown),
    [
      { event: 'test', kind: 'unit', name: 'a lease is renewed', passed: true, seconds: 0 },
      {
        event: 'test',
        kind: 'boot',
        name: 'BIOS CD',
        passed: false,
        seconds: 42,
        notes: '  message: not ready\n# a console',
      },
      { event: 'notice', text: 'in a virtual PC' },
      { event: 'kind', kind: 'boot', seconds: 61 },
      { event: 'result', ok: false, passed: 1, failed: 1, seconds: 61 },
    ],
  );
  t.true(out.every((line) => line.endsWith('\n')));
  t.deepEqual(err, []);
});

test('the text report lists each test, repeats the failures and ends with the totals', (t) => {
  const { io, out, err } = recorder();
  const report = textReport(io);
  for (const outcome of [GOOD, BAD]) report.test(outcome);
  report.result(1, 1, 90);
  t.deepEqual(err, [
    'ok     unit: a lease is renewed',
    'FAILED boot: BIOS CD (42 s)',
    '         message: not ready\n       # a console',
    'failed: boot: BIOS CD\n         message: not ready',
    '-- 1.5 minutes',
  ]);
  t.deepEqual(out, ['1 passed, 1 failed\n']);
});

test('the last lines of the text report name every failure, however long its notes are', (t) => {
  const { io, err } = recorder();
  const report = textReport(io);
  for (const outcome of [BAD, { ...BAD, name: 'USB', notes: 'a line\n'.repeat(500) }]) report.test(outcome);
  report.result(0, 2, 90);
  const [first, second] = err.join('\n').split('\n').slice(-3);
  t.is(first, 'in short: boot: BIOS CD: message: not ready');
  t.regex(second ?? '', /^in short: boot: USB: a line /);
});

test('the JSON report ends with a result even after a usage error', async (t) => {
  const { io, out } = recorder();
  const program = { verbs: builderVerbs, examples: [], version: '0' };
  t.is(await runProgram(program, ['test', 'unti', '--json'], io), 2);
  t.like(JSON.parse(out.join('')), { event: 'result', ok: false, code: 'PLUMP_USAGE' });
});

test('the stage table shows each time beside its budget and marks an overrun', (t) => {
  const { io, err } = recorder();
  textReport(io).stages([
    { name: 'image', seconds: 90, budgetSeconds: 180 },
    { name: 'cluster', seconds: 690, budgetSeconds: 660 },
  ]);
  t.deepEqual(err, ['stage    minutes  budget', 'image        1.5     3.0', 'cluster     11.5    11.0  over budget']);
});
