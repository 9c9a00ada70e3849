// Executes every `sh` block of docs/guide/getting-started.md as it is printed, and checks what the page says about it.
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { execa } from 'execa';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { jobsOf } from '../../helpers/policy/loops.ts';
import { TypedShell } from '../../helpers/common/typed-shell.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const page = readFileSync(path.join(root, 'docs/guide/getting-started.md'), 'utf8');
const lines = [...page.matchAll(/^```sh\n([^]*?)\n```$/gm)].flatMap(([, block = '']) => block.split('\n'));

/** The page's claims in its order: how a command starts, its exit status, and what it prints. */
const CLAIMS: readonly (readonly [string, number, ...RegExp[]])[] = [
  ['plumpos nodes', 0, /head.* alive/, /n1 .* alive/, /n2 .* alive/],
  ['plumpos batch', 0, /(seed \d+: pi is about 3\.\d\d[^]*?){12}/],
  ['cut', 0, /(^\d+\s+\w+\s+0\n){12}/m, /\sn1\s/, /\sn2\s/],
  ['python3', 0, /Serving HTTP/],
  ['plumpos migrate', 1, /cantmove: .*socket/],
  ['plumpos ps --all --why', 0, /cantmove: .*socket.*python3/],
  ['plumpos run', 0, /Serving HTTP/],
  ['plumpos migrate', 0, /moved from head to n1/],
  ['plumpos ps', 0, /^\d+ +n1 +running .*python3/m],
];

async function typeAndCheck(t: ExecutionContext, shell: TypedShell, commands: readonly string[]): Promise<void> {
  const claims = [...CLAIMS];
  for (const command of commands) {
    const claim = claims[0] !== undefined && command.startsWith(claims[0][0]) ? claims.shift() : undefined;
    const [, expected = 0, ...patterns] = claim ?? [];
    const { status = 0, output: atPrompt } = await shell.type(command);
    // The page tells its reader to wait for the first line of a background command.
    const output = command.endsWith('&') && patterns[0] !== undefined ? await shell.waitFor(patterns[0]) : atPrompt;
    t.log(output);
    t.is(status, expected, command);
    for (const pattern of patterns) t.regex(output, pattern, command);
  }
  t.deepEqual(claims, [], 'the page no longer has these commands');
}

/** Explains a migration that the page does not expect. Its reason appears in an event only when it has finished. */
async function logMoveReasons(t: ExecutionContext, lab: LabUnderTest): Promise<void> {
  t.log(await lab.on('n1', 'head', '-n', '3', '/proc/pressure/memory', '/proc/meminfo'));
  await lab.poll(
    () => jobsOf(lab),
    (jobs) => jobs.every(({ state }) => state !== 'moving'),
  );
  for (const machine of ['head', 'n1']) t.log((await lab.events(machine)).map(({ text }) => text).join('\n'));
}

test('a reader of the getting-started page runs a sweep on two nodes, and learns why a program stays', async (t) => {
  t.timeout(1_200_000);
  await using lab = new LabUnderTest();
  // The reader's clone has the image under test, so `lab up` does not build another.
  symlinkSync(path.join(root, 'plumpos'), lab.file('plumpos'));
  symlinkSync(finalFolder, lab.file('final'));
  const inClone = execa({ cwd: lab.file('.'), env: { PLUMPOS_LAB: lab.folder }, shell: true });

  const login = lines.findIndex((line) => line.includes('lab exec -t'));
  const logout = lines.indexOf('exit');
  for (const line of lines.slice(0, login)) await inClone(line);
  const terminal = inClone(lines[login] ?? '', { reject: false, buffer: false });
  const shell = new TypedShell(terminal.stdin, terminal.stdout);
  await shell.open();
  try {
    await typeAndCheck(t, shell, lines.slice(login + 1, logout));
  } finally {
    await logMoveReasons(t, lab).catch((error: unknown) => t.log(error));
  }
  terminal.stdin.write('exit\n');
  t.is((await terminal).exitCode, 0);
  for (const line of lines.slice(logout + 1)) await inClone(line);
  t.deepEqual(lab.leftovers(), []);
});
