// Tests how the agent starts other programs.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { execa } from 'execa';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';

test('a program gets its arguments unchanged and its input, also through /dev/stdin', async (t) => {
  const script = 'cat /dev/stdin; printf "[%s]" "$@"';
  t.is(await runCommand('sh', ['-c', script, 'sh', '', 'ä b', '$x'], { input: 'in ü\n' }), 'in ü\n[][ä b][$x]');
});

test('a failure names the command and its cause', async (t) => {
  const fails = (file: string, args: string[], message: RegExp, timeoutMs = 20_000) =>
    t.throwsAsync(runCommand(file, args, { timeoutMs }), { code: 'PLUMP_TOOL', message });
  await fails('sh', ['-c', 'exit 3'], /^sh -c exit 3: exit status 3$/);
  await fails('sh', ['-c', 'echo why >&2; exit 1'], /: why$/);
  await fails('sh', ['-c', 'kill -TERM $$'], /: killed by SIGTERM$/);
  await fails('no-such-program', ['x'], /^no-such-program x: no such file or directory$/);
  await fails('echo', ['a\0b'], /contains NUL$/);
  await fails('sleep', ['600'], /took longer than/, 10);
});

test('a program inherits neither ignored signals nor descriptors', async (t) => {
  const status = await runCommand('cat', ['/proc/self/status']);
  const standardSignals = (name: string) =>
    BigInt(`0x${new RegExp(`${name}:\t(.*)`).exec(status)?.[1]}`) & 0x7fff_ffffn;
  t.deepEqual([standardSignals('SigIgn'), standardSignals('SigBlk')], [0n, 0n]);
  t.is(await runCommand('ls', ['/proc/self/fd']), execFileSync('ls', ['/proc/self/fd'], { encoding: 'utf8' }));
});

test('many programs that exit together are all reaped, beside those of node:child_process', async (t) => {
  const numbers = Array.from({ length: 40 }, (_, index) => `${index}`);
  const outputs = numbers.map(async (number, index) =>
    index % 4 === 0 ? (await execa('printf', [number])).stdout : runCommand('printf', [number]),
  );
  t.deepEqual(await Promise.all(outputs), numbers);
});
