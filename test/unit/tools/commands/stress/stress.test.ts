// Runs `plumpos stress` with the real workloads as local processes, and a fake agent that pretends to migrate them.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { chooseReportFile } from '#runtime/tools/commands/stress/output.ts';
import { reportHtml } from '#runtime/tools/commands/stress/report.ts';
import type { StressResult } from '#runtime/tools/commands/stress/result.ts';
import { checkUser } from '#runtime/tools/commands/spawn-as.ts';
import { stress } from '#runtime/tools/commands/stress/stress.ts';
import type { MoveReport, WhyView } from '#runtime/common/model/job/job.ts';
import { encodeJoinCode } from '#runtime/common/model/join-code.ts';
import { nativePrograms } from '../../../../helpers/system/member-programs.ts';
import { stressNode, stressPlan } from '../../../../helpers/tools/stress-plan.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-stand-in-'));
const log = path.join(directory, 'log');
/** A stand-in for `plumpos run` that logs its PID and the job's last argument. FILTER edits the job's output. */
const STAND_IN = `#!/bin/bash
while [ "$1" != -- ]; do shift; done
shift
echo "$$ \${*: -1}" >>${log}
[ -z "$FILTER" ] || exec > >(sed -u "$FILTER")
exec "$@"
`;
const NAME = '<img src=x>&';
const plan = stressPlan(stressNode(1, { kind: 'head' }), stressNode(2, { kind: 'head', name: NAME }));

test.before(() => {
  writeFileSync(path.join(directory, 'plumpos'), STAND_IN, { mode: 0o755 });
  process.env['USER'] = 'alice';
  process.env['PATH'] = `${directory}:${process.env['PATH']}`;
});
test.after.always(() => rmSync(directory, { recursive: true }));

interface Faults {
  /** The first stage is skipped without these. */
  readonly sizes?: readonly number[];
  readonly filter?: string;
  readonly why?: WhyView;
  readonly signal?: AbortSignal;
  migrate?(pid: number): void;
}

async function run({ sizes = [], filter = '', why, signal = new AbortController().signal, migrate }: Faults) {
  process.env['FILTER'] = filter;
  writeFileSync(log, '');
  const jobs = {
    list: async () => [],
    why: async () => why ?? { reasons: [], members: [] },
    async migrate(pid: number) {
      migrate?.(pid);
      return { from: 'n1', to: NAME, bytes: 4096, stillMs: 250 } as MoveReport;
    },
  };
  const program = path.join(await nativePrograms(), 'stress-load');
  const io = { err: () => {}, signal };
  return await stress({ agent: { events: async () => [], jobs }, as: 'caller', io, program }, { ...plan, sizes }, 1);
}

/** The processes and directories of the last run that still exist. */
function leftOver(): string[] {
  const words = readFileSync(log, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  return words.flatMap(([pid, last = '']) => [`/proc/${pid}`, last]).filter((file) => existsSync(file));
}

const textsOf = ({ failures }: StressResult) => [
  ...new Set(failures.map(({ workload, text }) => `${workload}: ${text}`)),
];

test.serial('a healthy run passes, measures and migrates every workload, and leaves nothing behind', async (t) => {
  const result = await run({ sizes: plan.sizes });
  t.deepEqual(result.failures, []);
  t.true(result.passed);
  for (const { name, rounds, speedup } of result.workloads) {
    t.true(rounds > 0 && result.migrations.some(({ workload }) => workload === name), name);
    t.like(speedup, [
      { members: 1, speedup: 1, ideal: 1 },
      { members: 2, ideal: 2 },
    ]);
  }
  t.deepEqual(leftOver(), []);
  const page = reportHtml(result);
  t.is(page.match(/<svg/g)?.length, 4);
  t.notRegex(page, /<img|<script|NaN|undefined|fd00|10\.77/);
  t.true(page.includes('&#60;img src=x&#62;&#38;'));
});

test.serial('a wrong signature, a lost line and a repeated line are failures', async (t) => {
  const forged = await run({ filter: '/^1 /s/ [89a-f]\\([0-9a-f]\\{511\\}\\) .*/ f\\1 0\\1/; /^2 /d' });
  t.false(forged.passed);
  t.true(textsOf(forged).includes('keys: the result of round 1 is wrong'));
  t.regex(textsOf(forged).join('\n'), /^forks: printed '3 .*' instead of round 2$/m);
  t.regex(textsOf(await run({ filter: '/^1 /p' })).join('\n'), /^calls: printed '1 .*' instead of round 2$/m);
  t.deepEqual(leftOver(), []);
});

test.serial('a job that dies in a migration is a failure, and its files are removed', async (t) => {
  const result = await run({ migrate: (pid) => void process.kill(pid, 'SIGKILL') });
  t.true(textsOf(result).includes('calls: ended (SIGKILL)'));
  t.deepEqual(
    leftOver().filter((file) => !file.startsWith('/proc')),
    [],
  );
});

test.serial('a failed migration is reported as text, without secrets or addresses', async (t) => {
  const secrets = `${encodeJoinCode(Buffer.alloc(32, 7))} ${'0a'.repeat(16)} ${Buffer.alloc(32, 9).toString('base64')}`;
  const migrate = () => {
    throw new PlumpError('PLUMP_TOOL', `</code><b>/home/alice [fd00:1:2:3::1]:7902 10.77.0.2 fd00:1:2:3::9 ${secrets}`);
  };
  const result = await run({ migrate });
  const text = 'the migration failed: </code><b>/home/[user] [n1]:7902 [address] [address] [secret] [secret] [secret]';
  t.is(textsOf(result)[0], `keys: ${text}`);
  t.regex(reportHtml(result), /<code>the migration failed: &#60;\/code&#62;&#60;b&#62;/);
});

test.serial('a target that does not suit a job is no failure, but a run without any migration fails', async (t) => {
  const why = { reasons: [], members: ['n1', NAME].map((name) => ({ name, reasons: ['cantmove: it lacks avx2'] })) };
  const migrate = () => {
    throw new PlumpError('PLUMP_REFUSED', 'cantmove: it lacks avx2');
  };
  const { refusals, failures } = await run({ why, migrate });
  t.is(refusals.length, 4);
  t.like(failures, [{ text: 'no job could migrate, because every target was refused' }]);
});

test.serial('an interrupted run stops its jobs, leaves nothing behind and has not passed', async (t) => {
  const stop = new AbortController();
  const result = await run({ signal: stop.signal, migrate: () => stop.abort() });
  t.like(result, { passed: false, interrupted: true, failures: [] });
  t.deepEqual(leftOver(), []);
});

test('a report that could not be written is refused before the test', (t) => {
  const now = new Date('2026-03-04T05:06:07Z');
  t.is(chooseReportFile(undefined, directory, now), path.join(directory, 'plumpos-stress-20260304-050607.html'));
  t.throws(() => chooseReportFile('.', directory, now), { message: /it is not a regular file/ });
  t.throws(() => chooseReportFile('missing/r.html', directory, now), { code: 'PLUMP_INPUT' });
});

test('a user who cannot run the jobs is refused before the test', async (t) => {
  for (const user of ['no-such-user', 'root'])
    await t.throwsAsync(checkUser({ user }), { code: 'PLUMP_DENIED', message: new RegExp(`the test as ${user}: .`) });
});
