// Jobs are adapted when they move from a head with every CPU feature to three older CPUs.
import test from 'ava';
import type { TypedNode } from '#runtime/common/model/cpu/cpu-types.ts';
import { installCpuCases, runCases } from '../../helpers/jobs/cpu-cases.ts';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { countsOf, endLoops, jobsOf } from '../../helpers/policy/loops.ts';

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

// It must not call libm, which would bring it home. A sleep for a fraction of a second calls ceil, and `import json` log.
test.serial('Python moves to the oldest CPU, imports modules there, and prints what it prints at home', async (t) => {
  const program = `import os, sys, time
open('python.ready', 'w').close()
while not os.path.exists('go'): time.sleep(1)
import _bz2, _json, zlib
text = _json.encode_basestring(str([7 ** n for n in range(300)])).encode()
packer = _bz2.BZ2Compressor()
print(zlib.crc32(zlib.compress(packer.compress(text) + packer.flush())), flush=True)
while os.path.exists('wait'): time.sleep(1)`;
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
  t.regex(lines[1] ?? '', /cantmove: .*avx\.so contains AVX, and the CPU of n3 lacks avx/);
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

test.serial(
  'with auto on, plain awk and Python loops reach all three nodes, stay there and give their results',
  async (t) => {
    await lab.on('head', 'plumpos', 'ctl', 'nostay');
    const seq = (await lab.events('head')).at(-1)?.seq;
    const python = `python3 -c 'import os\nwhile not os.path.exists("go"): total = sum(range(1000000))\nprint("whole" * (total == 499999500000))'`;
    const loops = `for i in 1 2; do awk -f loop.awk >out.$i & done; for i in 3 4 5; do ${python} >out.$i & done; wait; cat out.*`;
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
  },
);

testNothingLeftBehind(lab, NODES);
