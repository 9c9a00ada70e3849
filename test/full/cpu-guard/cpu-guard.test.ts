// Jobs are guarded on two older CPUs, and come home for what those lack. QEMU faults on missing instructions, and
// executes LZCNT as BSR where the model lacks it.
import test from 'ava';
import { installCpuCases, runCases } from '../../helpers/jobs/cpu-cases.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const NODES = ['n1', 'n2'];
const CPUS = ['head=max', 'n1=IvyBridge', 'n2=phenom'];
const lab = new LabUnderTest();
const run = (script: string) => runCases(lab, script);

test.before(async () => {
  await upForJobs(lab, NODES, ...CPUS.flatMap((cpu) => ['--cpu', cpu]));
  await installCpuCases(lab);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a job comes home from an instruction that its host lacks, and does not go there again', async (t) => {
  const lines = await run(`start avx2 --on n1; host avx2; move avx2 n1; plumpos ps --why | grep -c 'n1, .*/avx2.so'
    finish avx2; start blocked --on n2; host blocked; finish blocked`);
  t.regex(lines[1] ?? '', /on a CPU like that of n1, \/home\/alice\/avx2\.so has met an illegal instruction/);
  t.deepEqual(lines.toSpliced(1, 1), ['avx2 is on head', '1', 'avx2 0: fine', 'blocked is on head', 'blocked 0: fine']);
});

test.serial('a locked job fails as a whole at such an instruction, and a deliberate trap is left alone', async (t) => {
  const lines =
    await run(`exec 2>/dev/null; plumpos run --nomig --on n1 sh -c './cpu-case avx2; echo next' 2>&1; echo $?
    start ud2 --on n1; finish ud2; plumpos run --nomig --on n1 ./faults probe`);
  t.regex(
    lines[0] ?? '',
    /avx2\.so has met an illegal instruction, and the job cannot come home \(.*locked.* --not n1$/,
  );
  t.deepEqual(lines.slice(1), ['132', 'ud2 132: ', 'went on']);
});

test.serial('a marked program starts only on a CPU of its level', async (t) => {
  const [refusal = '', ...lines] = await run(`plumpos run --on n1 ./loader-v3 2>&1 | head -n 1
    plumpos run --on n1,n2 ./loader-v2; plumpos run --nomig --on n1 ./traces-static-v3`);
  t.regex(refusal, /\/home\/alice\/loader-v3 needs x86-64-v3, and the CPU of n1 lacks avx2/);
  t.deepEqual(lines, ['fine', 'fine']);
});

test.serial('a script comes home for a marked program or library, which all its processes can then load', async (t) => {
  const lines = await run(`plumpos run --on n2 sh -c 'echo once; ./loader-v3'
    plumpos run --on n1 env LD_PRELOAD=./v3.so ./loader
    rm -f go ready; plumpos run --on n1 sh -c './loader ./v3.so wait & until [ -e ready ]; do sleep 0.3; done
      ./loader ./v3.so; touch go; wait'; rm go ready`);
  t.deepEqual(lines, ['once', 'fine', 'fine', 'fine', 'fine']);
});

test.serial("a locked job gets glibc's error for a marked file, and can fall back to another one", async (t) => {
  const lines = await run(`plumpos run --nomig --on n1 sh -c './loader-v3 || ./loader; ./loader ./v3.so' 2>&1`);
  const error = 'CPU ISA level is lower than required';
  t.deepEqual(lines, [`./loader-v3: ${error}`, 'fine', `./v3.so: ${error}`]);
});

test.serial('LZCNT keeps a job from a CPU without it, and gives the right result if it is loaded there', async (t) => {
  const [refusal = '', ...lines] = await run(`start lzcnt --home; move lzcnt n1; finish lzcnt
    start later-lzcnt --home; move later-lzcnt n1; finish later-lzcnt`);
  t.regex(refusal, /cantmove: \/home\/alice\/lzcnt\.so contains LZCNT, and the CPU of n1 lacks abm/);
  t.deepEqual(lines, ['lzcnt 0: fine', 'later-lzcnt moved to n1', 'later-lzcnt 0: fine']);
});

test.serial('each kind of build counts bits as at home, wherever its file is and although it is locked', async (t) => {
  await lab.on(
    'head',
    'sh',
    '-c',
    'mkdir -p /srv/shared; cp /home/alice/counts /srv/shared; plumpos share /srv/shared',
  );
  const programs = ['static', 'trailing', 'table', 'sanitized'].map((kind) => `./counts-${kind} 9`);
  const copies = ['/dev/shm', '$TMPDIR'].map((place) => `cp counts ${place}/c; ${place}/c 9; rm ${place}/c`);
  const script = ['./counts 9', ...programs, ...copies, '/mfs/head/srv/shared/counts 9'].join('; ');
  const lines = await run(`plumpos run --home --scratch sh -ec '${script}' >plain; wc -l <plain
    for node in n1 n2; do plumpos run --nomig --scratch --on $node sh -ec '${script}' | cmp - plain && echo same; done`);
  t.deepEqual(lines, ['8', 'same', 'same']);
});

test.serial('a container comes home to count bits, keeps its batch away, and fails if it is locked', async (t) => {
  const lines =
    await run(`./counts-static 9 >plain; plumpos run --on n1 unshare -Urm ./counts-static 9 | cmp - plain && echo same
    plumpos batch -j 1 --only n1,head 'unshare -Urm ./counts-static 9 | cmp - plain #' ::: 1 2 3 </dev/null && echo same
    plumpos run --nomig --on n1 unshare -Urm true 2>&1; echo $?`);
  t.regex(lines[2] ?? '', /it starts a container, .* and the job cannot come home .* --not n1$/);
  t.deepEqual(lines.toSpliced(2, 1), ['same', 'same', '132']);
});

test.serial('a static build for a newer CPU comes home after it has started, and gives its result', async (t) => {
  const lines =
    await run(`./counts-haswell 50 >plain; plumpos run --on n1 ./counts-haswell 50 | cmp - plain && echo same
    plumpos events | grep -c 'counts-haswell has met an illegal instruction'`);
  t.deepEqual(lines, ['same', '1']);
});

test.serial('a job that starts on an old CPU with ordinary programs is not traced', async (t) => {
  const ended = run(`rm -f go ready; plumpos run --iojob --on n1 sh -c './sines | awk "{ print NR }"'; rm go`);
  await lab.on('head', 'sh', '-c', 'until [ -e /home/alice/ready ]; do sleep 0.5; done');
  const traced = await lab.on(
    'n1',
    'sh',
    '-c',
    `pidof guard >/dev/null && grep -ls '^TracerPid:.[1-9]' /proc/*/status | wc -l`,
  );
  await lab.on('head', 'su', 'alice', '-c', 'touch /home/alice/go');
  t.deepEqual([traced, await ended], ['0', ['1']]);
});

test.serial('a move changes no result of libm, also in a program that the job starts afterwards', async (t) => {
  const lines = await run(`touch go; ./sines >plain; plumpos run --on n1 ./sines | cmp -s - plain || echo differs
    for command in ./sines 'touch ready; until [ -e go ]; do sleep 1; done; '{./sines,./sines-static}; do
      rm go ready; plumpos run --iojob --home sh -c "$command" >moved & jobs[sh]=$!
      until [ -e ready ]; do sleep 0.3; done; move sh n1; touch go; wait $!; cmp plain moved
    done; rm go`);
  t.deepEqual(lines, ['differs', 'sh moved to n1', 'sh moved to n1', 'sh moved to n1']);
});

test.serial('a debugger works in a job that starts on an old CPU, and in one that has moved there', async (t) => {
  const lines = await run(`plumpos run --on n1 ./traces
    plumpos run --iojob --home sh -c 'touch sh.ready; until [ -e go ]; do sleep 1; done; ./traces' & jobs[sh]=$!
    until [ -e sh.ready ]; do sleep 0.3; done; move sh n1; touch go; wait $!; rm go`);
  t.deepEqual(lines, ['fine', 'sh moved to n1', 'fine']);
});

test.serial('a stopped job stays stopped when it leaves its guard, and a checkpoint resumes at home', async (t) => {
  const lines = await run(`start steps --home; move steps n2; job=\${jobs[steps]}
    plumpos stop $job >/dev/null; move steps n1; plumpos ps --json | grep -o '"stopped"' | head -n 1
    plumpos cont $job >/dev/null
    id=$(plumpos checkpoint --stop --json $job | grep -o '"id":"[0-9a-f]*' | cut -d '"' -f 4); wait $job
    plumpos resume --on head $id >steps.out & jobs[steps]=$!
    await_host steps head; finish steps`);
  t.deepEqual(lines, ['steps moved to n2', 'steps moved to n1', '"stopped"', 'steps 0: fine']);
});

test.serial("a job stays guarded when its host's agent dies, and ends with 125 when its guard dies", async (t) => {
  const wait = 'touch up; until [ -e down ]; do sleep 0.5; done; rm up down';
  // The first job can end before the new agent of n1 has joined.
  const rejoined = 'until plumpos run --on n1 true 2>/dev/null; do sleep 1; done';
  const ended = run(`start later-lzcnt --home; move later-lzcnt n1; ${wait}; finish later-lzcnt
    ${rejoined}; start lazy --on n1; ${wait}; finish lazy`);
  for (const victim of ['cat /run/plumpos/agent.pid', 'pidof guard | cut -d " " -f 1']) {
    await lab.on('head', 'sh', '-c', 'until [ -e /home/alice/up -a ! -e /home/alice/down ]; do sleep 0.5; done');
    await lab.on('n1', 'sh', '-c', `kill -9 $(${victim})`);
    await lab.on('head', 'touch', '/home/alice/down');
  }
  t.deepEqual(await ended, ['later-lzcnt moved to n1', 'later-lzcnt 0: fine', 'lazy 125:']);
});

testNothingLeftBehind(lab, NODES);

test.serial('a guarded job leaves an old CPU that is switched off, and gives its result at home', async (t) => {
  const lines = await run('start steps --on n2; sudo plumpos off --all 2>/dev/null | sort; host steps; finish steps');
  t.deepEqual(lines, ['n1: switches off', 'n2: switches off; 1 guest moved away', 'steps is on head', 'steps 0: fine']);
});
