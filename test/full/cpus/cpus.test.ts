// Jobs move from a head with every CPU feature to three older CPUs. QEMU faults on missing instructions, and executes
// LZCNT as BSR where the model lacks it.
import test from 'ava';
import type { TypedNode } from '#runtime/model/cpu-types.ts';
import { installCpuCases, runCases } from '../../helpers/cpu-cases.ts';
import { jobFile } from '../../helpers/job-scripts.ts';
import { upForJobs } from '../../helpers/jobs-room.ts';
import { testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab.ts';
import { countsOf, endLoops, jobsOf } from '../../helpers/loops.ts';

const NODES = ['n1', 'n2', 'n3'];
const CPUS = ['head=max', 'n1=Haswell-noTSX', 'n2=IvyBridge', 'n3=phenom'];
const lab = new LabUnderTest();
const run = (script: string) => runCases(lab, script);

test.before(async () => {
  await upForJobs(lab, NODES, ...CPUS.flatMap((cpu) => ['--cpu', cpu]));
  await installCpuCases(lab);
  await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('nodes shows to which CPUs every job moves, and to which jobs are adapted', async (t) => {
  const nodes = JSON.parse(await lab.on('head', 'plumpos', 'nodes', '--json', 'head', ...NODES)) as TypedNode[];
  const [head, ...others] = nodes.map(({ cpuType }) => cpuType);
  t.deepEqual([nodes[0]?.migratesTo, nodes[0]?.adaptsTo.toSorted()], [[head], others.toSorted()]);
  t.regex(await lab.on('head', 'plumpos', 'nodes'), new RegExp(` head .* ${head} +${head}\\((\\w+,){2}\\w+\\) `));
});

test.serial('Python moves to the oldest CPU, imports modules there, and prints what it prints at home', async (t) => {
  const program = `import os, sys, time
open('python.ready', 'w').close()
while not os.path.exists('go'): time.sleep(0.2)
import decimal, json, math, zlib
text = json.dumps([str(decimal.Decimal(n).sqrt()) + f'{math.sin(n):.9f}' for n in range(300)]).encode()
print(zlib.crc32(zlib.decompress(zlib.compress(text))), flush=True)
while os.path.exists('wait'): time.sleep(0.2)`;
  const lines = await run(`cat >modules.py <<'END'\n${program}\nEND
    rm -f go python.ready; touch wait
    plumpos run --iojob --home python3 modules.py >python.out & jobs[python]=$!
    until [ -e python.ready ]; do sleep 0.3; done
    move python n3; touch go
    until [ -s python.out ] || ! kill -0 $!; do sleep 0.3; done
    host python; rm wait; wait $!; python3 modules.py | cmp - python.out && echo same; rm go`);
  t.deepEqual(lines, ['python moved to n3', 'python is on n3', 'same']);
});

test.serial('a live AVX register follows to a smaller layout, and keeps a job from a CPU without AVX', async (t) => {
  const lines = await run('start register --home; move register n2; move register n3; finish register');
  t.deepEqual([lines[0], lines[2]], ['register moved to n2', 'register 0: fine']);
  t.regex(lines[1] ?? '', /cantmove: .*a thread uses registers that the target lacks/);
});

test.serial('a first lazy call and a first TLS access leave the stack intact on a larger layout', async (t) => {
  const lines = await run('for mode in lazy tls; do start $mode --on n2; move $mode head; finish $mode; done');
  t.deepEqual(lines, ['lazy moved to head', 'lazy 0: fine', 'tls moved to head', 'tls 0: fine']);
});

test.serial('a job that waits in a signal handler is not moved to another layout', async (t) => {
  const [refusal = '', end] = await run('start handler --home; move handler n1; finish handler');
  t.regex(refusal, /cantmove: .*a thread is in a signal handler/);
  t.is(end, 'handler 0: fine');
});

test.serial('a job comes home from an instruction that its host lacks, and does not go there again', async (t) => {
  const lines = await run(`start avx2 --on n2; host avx2; move avx2 n2; plumpos ps --why | grep -c 'n2, .*/cpu-case'
    finish avx2; start blocked --on n3; host blocked; finish blocked`);
  t.regex(lines[1] ?? '', /on a CPU like that of n2, \/home\/alice\/cpu-case has met an illegal instruction/);
  t.deepEqual(lines.toSpliced(1, 1), ['avx2 is on head', '1', 'avx2 0: fine', 'blocked is on head', 'blocked 0: fine']);
});

test.serial('a locked job and a deliberate trap still end with 132', async (t) => {
  const lines = await run(
    'exec 2>/dev/null; start avx2 --nomig --on n2; finish avx2; cat avx2.err; start ud2 --on n2; finish ud2',
  );
  t.regex(lines[1] ?? '', /illegal instruction \(SIGILL\) on n2, whose CPU lacks these features of head: .* --not n2$/);
  t.deepEqual(lines.toSpliced(1, 1), ['avx2 132: ', 'ud2 132:']);
});

test.serial('LZCNT keeps a job from a CPU without it, and brings it home if it is loaded there', async (t) => {
  const [refusal = '', ...lines] = await run(`start lzcnt --home; move lzcnt n2; finish lzcnt
    start later-lzcnt --home; move later-lzcnt n2; finish later-lzcnt; start lzcnt --on n2; host lzcnt; finish lzcnt`);
  t.regex(refusal, /cantmove: \/home\/alice\/lzcnt\.so contains LZCNT, and the CPU of n2 lacks abm/);
  t.deepEqual(lines, [
    'lzcnt 0: fine',
    'later-lzcnt moved to n2',
    'later-lzcnt 0: fine',
    'lzcnt is on head',
    'lzcnt 0: fine',
  ]);
});

test.serial('a debugger works in a job that starts on an old CPU, and in one that has moved there', async (t) => {
  const lines = await run(`plumpos run --on n1 ./traces
    plumpos run --iojob --home sh -c 'touch sh.ready; until [ -e go ]; do sleep 1; done; ./traces' & jobs[sh]=$!
    until [ -e sh.ready ]; do sleep 0.3; done; move sh n1; touch go; wait $!; rm go`);
  t.deepEqual(lines, ['fine', 'sh moved to n1', 'fine']);
});

test.serial('a stopped job stays stopped when it leaves its guard, and a checkpoint resumes at home', async (t) => {
  const lines = await run(`start steps --home; move steps n3; job=\${jobs[steps]}
    plumpos stop $job >/dev/null; move steps n2; plumpos ps --json | grep -o '"stopped"' | head -n 1
    plumpos cont $job >/dev/null
    id=$(plumpos checkpoint --stop --json $job | grep -o '"id":"[0-9a-f]*' | cut -d '"' -f 4); wait $job
    plumpos resume --on head $id >steps.out & jobs[steps]=$!
    await_host steps head; finish steps`);
  t.deepEqual(lines, ['steps moved to n3', 'steps moved to n2', '"stopped"', 'steps 0: fine']);
});

test.serial("a job stays guarded when its host's agent dies, and ends with 125 when its guard dies", async (t) => {
  const wait = 'touch up; until [ -e down ]; do sleep 0.5; done; rm up down';
  const ended = run(`start later-lzcnt --home; move later-lzcnt n2; ${wait}; finish later-lzcnt
    start lazy --on n2; ${wait}; finish lazy`);
  for (const victim of ['cat /run/plumpos/agent.pid', 'pidof guard']) {
    await lab.on('head', 'sh', '-c', 'until [ -e /home/alice/up -a ! -e /home/alice/down ]; do sleep 0.5; done');
    await lab.on('n2', 'sh', '-c', `kill -9 $(${victim})`);
    await lab.on('head', 'touch', '/home/alice/down');
  }
  t.deepEqual(await ended, ['later-lzcnt moved to n2', 'later-lzcnt 0: fine', 'lazy 125:']);
});

test.serial('with auto on, plain awk loops reach all three nodes, stay there and give their results', async (t) => {
  await lab.on('head', 'plumpos', 'ctl', 'nostay');
  const seq = (await lab.events('head')).at(-1)?.seq;
  const loops = 'for i in 1 2 3 4 5; do awk -f loop.awk >out.$i & done; wait; cat out.*';
  const ended = lab.as('head', 'alice', `rm -f go; plumpos auto on >/dev/null; ${loops}`);
  const counts = await lab.poll(
    () => countsOf(lab),
    (on) => NODES.every((name) => on(name) > 0),
  );
  await endLoops(lab);
  t.deepEqual(
    NODES.filter((name) => counts(name) === 0),
    [],
  );
  t.is((await ended).stdout, 'whole\n'.repeat(5));
  t.deepEqual(
    (await lab.events('head', seq)).filter(({ type }) => type === 'job.held'),
    [],
  );
  await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.length === 0,
  );
});

testNothingLeftBehind(lab, NODES);
