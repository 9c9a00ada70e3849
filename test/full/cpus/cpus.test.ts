// Migration between unlike CPUs, on virtual PCs. n1 has an XSAVE area of 832 bytes and n2 a larger one. n3 has the CPU
// of n2, levelled to v3. n4 has that CPU levelled to v2, and n5 has no XSAVE at all.
import { writeFileSync } from 'node:fs';
import test from 'ava';
import { cpuLevelArgument } from '#builder/plan/cpu-level.ts';
import type { TypedNode } from '#runtime/model/cpu-types.ts';
import { LabUnderTest } from '../../helpers/lab.ts';
import { HEALTHY, HOLDS_REGISTER, USES_AVX2 } from './programs.ts';

const CPUS = ['head=Haswell', 'n1=SandyBridge', 'n2=max', 'n3=max', 'n4=max', 'n5=Nehalem'];
let lab: LabUnderTest;

test.before(async () => {
  lab = new LabUnderTest();
  await lab.up('2', '--head', '--memory', '768', ...CPUS.flatMap((cpu) => ['--cpu', cpu]));
  for (const [name, text] of Object.entries({ 'hold.py': HOLDS_REGISTER, 'avx2.py': USES_AVX2 })) {
    writeFileSync(lab.file(name), text, { mode: 0o644 });
    await lab.ok('copy', lab.file(name), `head:/home/alice/${name}`);
  }
  await untilAlive('n1', 'n2');
});
test.after.always(() => lab[Symbol.asyncDispose]());

async function untilAlive(...names: string[]): Promise<void> {
  await lab.until(
    () => lab.states('head'),
    (states) => names.every((name) => states.includes(`${name} alive`)),
  );
}

/**
 * Starts hold.py with these options, runs the commands while it holds its register, and returns all output lines.
 * `--iojob` keeps the balancer from moving the job.
 */
async function whileHolding(options: string, register: 'avx' | 'sse', commands: string): Promise<string[]> {
  const { stdout, stderr } = await lab.as(
    'head',
    'alice',
    `cd "$(mktemp -d -p .)"
    plumpos run --iojob ${options} -- python3 ../hold.py ${register} </dev/null >out 2>&1 & job=$!
    while [ ! -e ready ] && kill -0 $job; do sleep 0.5; done
    move() { plumpos migrate $job $1 >said 2>&1 && echo "moved to $1" || head -n 1 said; }
    ${commands}
    touch go; wait $job; echo "status $?: $(cat out)"`,
  );
  return `${stderr}${stdout}`.trim().split('\n');
}

test.serial('nodes shows which members can exchange jobs', async (t) => {
  const nodes = JSON.parse(await lab.on('head', 'plumpos', 'nodes', '--json', 'head', 'n1', 'n2')) as TypedNode[];
  const [head, n1, n2] = nodes as [TypedNode, TypedNode, TypedNode];
  t.deepEqual(n1.xsave, { mask: 0x7, bytes: 832 });
  t.true(n2.xsave.bytes > 832);
  t.deepEqual(
    [head, n1, n2].map(({ migratesTo }) => migratesTo.toSorted()),
    [[head.cpuType], [head.cpuType, n1.cpuType].toSorted(), [n2.cpuType]],
  );
  const table = await lab.on('head', 'plumpos', 'nodes');
  t.regex(table, / CPU +MOVES-TO +ROLE\n/);
  t.regex(table, new RegExp(` n2 .* ${n2.cpuType} +${n2.cpuType} +single$`, 'm'));
});

test.serial('a migration to a larger XSAVE area is refused, and the job stays healthy', async (t) => {
  const lines = await whileHolding('--on n1', 'avx', 'plumpos ps --why; move n2');
  const reason = /the XSAVE layout of n2 \(\d+ bytes, XCR0 0x\w+\) differs from the job's \(832 bytes, XCR0 0x7\)/;
  t.regex(lines.slice(0, -2).join('\n'), reason);
  t.regex(lines.at(-2) ?? '', reason);
  t.is(lines.at(-1), `status 0: ${HEALTHY}`);
});

test.serial('a job that dies of SIGILL on an older CPU is told the missing features and --not', async (t) => {
  const { status, stderr } = await lab.as('head', 'alice', 'plumpos run --on n1 python3 avx2.py');
  t.is(status, 132);
  t.regex(stderr, /illegal instruction \(SIGILL\) on n1, whose CPU lacks these features of head: .*avx2.* --not n1\n/);
});

test.serial('after levelling to v3, a job with --cpu-baseline migrates to an older CPU and back', async (t) => {
  await lab.ok('kill', 'n2');
  await lab.ok('add', '1', '--append', cpuLevelArgument('v3'));
  await untilAlive('n3');
  const lines = await whileHolding('--cpu-baseline --on n3', 'avx', 'move n1; move n3');
  t.deepEqual(lines, ['moved to n1', 'moved to n3', `status 0: ${HEALTHY}`]);
});

test.serial('after levelling to v2, a job with --cpu-baseline migrates to a CPU without XSAVE and back', async (t) => {
  for (const name of ['n1', 'n3']) await lab.ok('kill', name);
  await lab.ok('add', '2', '--append', cpuLevelArgument('v2'));
  await untilAlive('n4', 'n5');
  const lines = await whileHolding('--cpu-baseline --on n4', 'sse', 'move n5; move n4');
  t.deepEqual(lines, ['moved to n5', 'moved to n4', `status 0: ${HEALTHY}`]);
});
