// Migration to nodes whose kernel has turned registers off. The head, n1 and n3 have the same CPU, and n2 has no AVX2.
import test from 'ava';
import { cpuLevelArgument } from '#builder/plan/cpu-level.ts';
import { installCpuCases, runCases } from '../../helpers/jobs/cpu-cases.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const CPUS = ['head=max', 'n1=max', 'n2=SandyBridge', 'n3=max'];
const lab = new LabUnderTest();

test.before(async () => {
  const cpus = CPUS.flatMap((cpu) => ['--cpu', cpu]);
  await upForJobs(lab, ['n1', 'n2'], '--append', cpuLevelArgument('v3'), '--memory', 'n3=448', ...cpus);
  await Promise.all([installCpuCases(lab), lab.ok('add', '1', '--append', cpuLevelArgument('v2'))]);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive', 'n3 alive']);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('an AVX register survives a move to a kernel that has turned other registers off', async (t) => {
  const lines = await runCases(lab, 'start register --home; move register n1; finish register');
  t.deepEqual(lines, ['register moved to n1', 'register 0: fine']);
});

test.serial('a job with --cpu-baseline moves to an older CPU of its layout and back', async (t) => {
  const script = 'start register --cpu-baseline --on n1; move register n2; move register n1; finish register';
  t.deepEqual(await runCases(lab, script), ['register moved to n2', 'register moved to n1', 'register 0: fine']);
});

test.serial('a job moves to a kernel that has turned XSAVE off, and back', async (t) => {
  const lines = await runCases(lab, 'start tls --home; move tls n3; move tls head; finish tls');
  t.deepEqual(lines, ['tls moved to n3', 'tls moved to head', 'tls 0: fine']);
});
