// Adapts processes on this machine's real CPU, which can have what no emulated one has: AVX-512 and XSAVEC.
import test from 'ava';
import { MATH_FEATURES } from '#runtime/common/model/cpu/cpu-rules.ts';
import { guardCases, NO_FMA4 } from '../../../helpers/jobs/guard-cases.ts';
import type { GuardedJob } from '../../../helpers/jobs/guarded-job.ts';

const { bin, start, run } = await guardCases();

async function startCase(mode: string): Promise<GuardedJob> {
  const job = await start(`cpu-case ${mode}`);
  await job.created(`${mode}.ready`);
  return job;
}

function finish(job: GuardedJob): Promise<string> {
  for (const pid of job.pids) process.kill(pid, 'SIGCONT');
  process.kill(job.pidOf('cpu-case'), 'SIGUSR1');
  return job.output();
}

test.serial('after it is adapted to a K10, libc executes no instruction that a K10 lacks', async (t) => {
  await using plain = await startCase('steps');
  t.is(await finish(plain), 'too new\n');
  await using job = await startCase('steps');
  t.deepEqual([job.adaptTo('haswell'), job.adaptTo('k10'), job.adaptTo('k10')], ['adapted', 'adapted', 'adapted']);
  t.is(await finish(job), 'fine\n');
});

test.serial('a process with a live AVX register is refused, also in a signal frame, and is not harmed', async (t) => {
  for (const [mode, reason] of [
    ['register', 'refused a thread uses registers that the target lacks'],
    ['handler', 'refused a thread is in a signal handler'],
  ] as const) {
    await using job = await startCase(mode);
    t.deepEqual([job.adaptTo('k10'), await finish(job)], [reason, 'fine\n']);
  }
});

test.serial('a scan names the file that contains LZCNT, and ignores libc', async (t) => {
  await using job = await startCase('lzcnt');
  t.is(job.guard(['scan']), `lzcnt ${bin}/lzcnt.so`);
});

test.serial("a static program is adapted to another layout, although it has glibc's XSAVE", async (t) => {
  await using job = await start('ignored-static signals');
  await job.created('ready');
  t.notRegex(job.guard(['scan']), /^xsave /m);
  t.regex(job.adaptTo('zen4'), /^adapted$/);
  await job.resume();
  job.create('go');
  t.is(await job.output(), 'timed out\n');
});

const WITHOUT_FMA = 'GLIBC_TUNABLES=glibc.cpu.hwcaps=-FMA,-FMA4';

test.serial(
  'an adaptation changes no result of libm, also of a function that is first called afterwards',
  async (t) => {
    const [plain, withoutFma] = (await run(`touch go; sines; ${WITHOUT_FMA} sines`)).split('\n');
    t.not(plain, withoutFma);
    await using job = await start('sines');
    await job.created('ready');
    t.is(job.adaptTo('ivyBridge'), 'adapted');
    await job.resume({ ...NO_FMA4, isStrict: true });
    job.create('go');
    t.is(await job.output(), `${plain}\n`);
  },
);

const PYTHON = `python3 -c 'import math; print(hash(tuple(math.sin(i / 7) for i in range(99999))))'`;
const startedWithout = (...lacking: string[]) =>
  ({
    isStrict: false,
    watched: ['libm', 'libmvec'],
    mathFlags: MATH_FEATURES.filter((flag) => !lacking.includes(flag)),
  }) as const;

test.serial("a program that a moved job starts gets the libm of the job's first CPU", async (t) => {
  const script = `touch go; sines; ${PYTHON}`;
  const expected = await run(`export ${WITHOUT_FMA}; ${script}`);
  t.not(await run(script), expected);
  t.is(await run(script, startedWithout('fma', 'fma4')), expected);
  t.is(await run(`export GLIBC_TUNABLES=glibc.cpu.hwcaps=-RTM; ${script}`, startedWithout('fma', 'fma4')), expected);
  t.is(await run(`export ${WITHOUT_FMA}; ${script}`, startedWithout('fma4')), expected, "the user's setting counts");
});

test.serial('a static program with libm waits at its start, and runs if its moved job cannot go home', async (t) => {
  await using job = await start('touch go; sines-static', startedWithout('fma', 'fma4'));
  t.deepEqual(await job.hold(), { urgency: 'optional', reason: 'libm', file: `${bin}/sines-static` });
  job.signalGuard('SIGUSR2');
  t.regex(await job.output(), /^[\da-f]+\n$/);
});
