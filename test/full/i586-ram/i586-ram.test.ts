// Nodes that have only the RAM which the manual asks for run jobs.
import path from 'node:path';
import test from 'ava';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { openCrossTools } from '#builder/host/cross-tools.ts';
import { MIN_RAM_BY_ARCH } from '#builder/plan/arch.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const MEMORY = ['--memory', `n1=${MIN_RAM_BY_ARCH.amd64.cd}`, '--memory', `n2=${MIN_RAM_BY_ARCH.i586.cd}`];

const lab = new LabUnderTest();
const alice = (script: string) => lab.as('head', 'alice', script);

test.before(async () => {
  const cross = await openCrossTools({ cache: cacheFolder(process.env), notice: () => {} });
  const source = path.resolve(import.meta.dirname, '../../fixtures/jobs/hello32.c');
  await cross.run('i586-cc', ['-O2', source, '-o', lab.file('hello32')]);
  await lab.up('2', '--head', '--medium', 'cd', '--arch', 'n2=i586', ...MEMORY);
  await lab.ok('copy', lab.file('hello32'), 'head:/tmp/hello32');
  await alice('install /tmp/hello32 . && echo from home >in.txt');
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a 64-bit node runs a job that reads more than its free memory', async (t) => {
  const { stdout: expected } = await alice('head -c 50M /dev/urandom >input && cksum input');
  const { status, stdout, stderr } = await alice('plumpos run --on n1 cksum input');
  t.deepEqual([status, stdout], [0, expected], stderr);
});

test.serial("a Pentium runs a job with home's files", async (t) => {
  const { stdout, stderr } = await alice('echo typed | plumpos run --on n2 ./hello32; echo $?; cat out.txt');
  t.is(stdout, 'hello from i586\n7\ntyped\nfrom home\n', stderr);
});
