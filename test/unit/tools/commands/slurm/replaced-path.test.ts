// Job files that replace PATH, under the real shells. A script stands in for srun.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { execa } from 'execa';
import { exportedFunctions } from '#runtime/common/cli/caller.ts';
import { bashFallback, missedCommand } from '#runtime/tools/commands/slurm/replaced-path.ts';

async function runJob(t: ExecutionContext, shell: string, body: string, fallback = bashFallback({}), needs = {}) {
  const cwd = mkdtempSync(path.join(os.tmpdir(), 'plumpos-path-'));
  t.teardown(() => rmSync(cwd, { recursive: true }));
  const [script, log, bin] = [`${cwd}/job1`, `${cwd}/log`, `${cwd}/bin`];
  mkdirSync(bin);
  writeFileSync(`${bin}/srun`, '#!/bin/sh\necho $$ >pid; printf "(%s)" "$@"; exit 3\n', { mode: 0o755 });
  writeFileSync(`${cwd}/steps.sh`, 'srun a\n');
  writeFileSync(script, `exec >log 2>&1; PATH=/nowhere\n${body}\ntrue\n`);
  await execa(shell, [script], { cwd, extendEnv: false, env: { PLUMPOS_SLURM_BIN: bin, ...fallback } });
  return {
    output: readFileSync(log, 'utf8').replaceAll(cwd, ''),
    advice: await missedCommand({ file: log, start: 0 }, script, needs),
  };
}

test('bash runs srun with its arguments, its status and its own PID', async (t) => {
  const body = `set -u; srun 'a b' '' c & wait $!; echo $?; [ $(<pid) = $! ] && echo same`;
  t.deepEqual(await runJob(t, '/bin/bash', body), { output: '(a b)()(c)3\nsame\n', advice: undefined });
});

test('bash reports any other missing command as it usually does', async (t) => {
  const body = 'set -u; absent a; echo $?\nf() {\nabsent\n}; f';
  t.deepEqual(await runJob(t, '/bin/bash', body), await runJob(t, '/bin/bash', body, {}));
});

test('the log shows that a shell has missed srun', async (t) => {
  for (const body of ['srun a & wait', '. ./steps.sh', 'eval srun a', 'printf text; srun a', '/nowhere/srun a'])
    t.regex((await runJob(t, '/bin/sh', body)).advice ?? '', /srun was not found/, body);
  t.regex((await runJob(t, '/bin/bash', '/nowhere/srun a')).advice ?? '', /^\/nowhere\/srun was not found/);
});

test('the log shows that another program has missed srun or sbatch', async (t) => {
  for (const body of [
    'timeout 9 srun a',
    'LC_ALL=C.UTF-8 nice sbatch a',
    'env srun a',
    'sh ./steps.sh',
    "sh -c 'exec srun a'",
    'echo a | xargs sbatch',
    'sh -c "srun a"',
    `perl -we 'system "srun", "a"'`,
  ]) {
    const { advice } = await runJob(t, '/bin/bash', `PATH=/usr/bin:/bin; ${body}`, {});
    t.regex(advice ?? '', /^(?:srun|sbatch) was not found/, body);
  }
  t.like(await runJob(t, '/bin/sh', 'PATH=/usr/bin:/bin; ls srun; env ./srun.sh; env mosrun2'), { advice: undefined });
});

test('a search for srun, another command and the log of another job do not count', async (t) => {
  const body = 'type srun; hash srun; command -v srun; mosrun a; echo "$0"2: 3: srun: not found';
  for (const shell of ['/bin/sh', '/bin/bash']) t.is((await runJob(t, shell, body)).advice, undefined, shell);
});

test('a missing query counts only in a job that asks about others, and module only if --export has dropped it', async (t) => {
  for (const [body, needs, advice] of [
    ['sinfo; /nowhere/sacct', { asksAboutJobs: true }, /sacct was not found/],
    ['module load a', { lacksModule: true }, /--export=ALL/],
  ]) {
    t.is((await runJob(t, '/bin/sh', body)).advice, undefined);
    t.regex((await runJob(t, '/bin/sh', body, {}, needs)).advice ?? '', advice);
  }
});

test('a missing squeue counts in another script, which may wait with it', async (t) => {
  const { advice } = await runJob(t, '/bin/sh', 'echo squeue >wait.sh; /bin/sh ./wait.sh');
  t.regex(advice ?? '', /squeue was not found/);
});

test("the function neither replaces the user's own nor makes a batch use bash", (t) => {
  const own = { 'BASH_FUNC_command_not_found_handle%%': '() { true; }' };
  t.deepEqual(bashFallback(own), own);
  t.deepEqual(exportedFunctions(bashFallback({})), []);
});
