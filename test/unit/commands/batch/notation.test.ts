import { execFileSync } from 'node:child_process';
import { PassThrough, Readable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { ArgumentLists, splitCommandLine } from '#runtime/commands/batch/argument-lists.ts';
import { CommandTemplate } from '#runtime/commands/batch/command-template.ts';
import { LineReader } from '#runtime/commands/batch/line-reader.ts';

const ENV = { PATH: '/usr/bin:/bin' };

/** Returns the commands as `--dry-run` prints them. */
async function commands(words: readonly string[], stdin = ''): Promise<string[]> {
  const { command, sources } = splitCommandLine(words);
  const template = new CommandTemplate(command, sources.length, ENV);
  using lists = new ArgumentLists(sources, '\n', () => Readable.from([Buffer.from(stdin)], { objectMode: false }));
  return (await Array.fromAsync(lists)).map((args, at) => template.text({ args, seq: at + 1 }));
}

// The expected texts in the next two tests are those that GNU parallel 20221122 prints with --dry-run.
test('replacement strings have the values that GNU parallel gives them', async (t) => {
  const args = ['a/b.c.d', 'x.y/z', '.rc', '/top', 'a/', "it's x", '', 'a//b/.c', '/', 'a.'];
  t.deepEqual(await commands(['{} {.} {/} {//} {/.} {#}', ':::', ...args]), [
    'a/b.c.d a/b.c b.c.d a b.c 1',
    'x.y/z x.y/z z x.y z 2',
    ".rc '' .rc . '' 3",
    '/top /top top / top 4',
    "a/ a/ '' . '' 5",
    `'it'"'"'s x' 'it'"'"'s x' 'it'"'"'s x' . 'it'"'"'s x' 6`,
    "'' '' '' . '' 7",
    "a//b/.c a//b/ .c a//b '' 8",
    "/ / '' / '' 9",
    'a. a a. . a 10',
  ]);
});

test('lists are combined and linked as in GNU parallel', async (t) => {
  t.deepEqual(await commands('echo {1}-{2.} {-1} {} ::: a.x b ::: c.d'.split(' ')), [
    'echo a.x-c c.d a.x c.d',
    'echo b-c c.d b c.d',
  ]);
  t.deepEqual(await commands('echo ::: a b :::+ c d e :::: -'.split(' '), '1\n2\n'), [
    'echo a c 1',
    'echo a c 2',
    'echo b d 1',
    'echo b d 2',
  ]);
});

test('an empty list gives no job', async (t) => {
  t.deepEqual(await commands('echo ::: a :::'.split(' ')), []);
  t.deepEqual(await commands(['echo'], ''), []);
});

test('lines may have a BOM, CRLF and no final newline, and blank ones count only in a pair of lists', async (t) => {
  t.deepEqual(await commands(['echo'], '\ufeffa\r\n\r\n b\nc'), ['echo a', "echo ' b'", 'echo c']);
  t.deepEqual(await commands('echo :::: - :::+ 1 2'.split(' '), '\nb\n'), ["echo '' 1", 'echo b 2']);
});

test('mistakes in the command line or a list name their cause', async (t) => {
  const cases: [string, RegExp, string?][] = [
    ['::: a', /a command is required/],
    ['echo :::+ a', /:::\+ needs a list before it/],
    ['echo ::::', /:::: needs a file/],
    ['echo {2} ::: a', /\{2\} needs 2 lists, but got 1/],
    ['echo {=s/a/b/=} ::: a', /Perl expressions/],
    ['echo :::: /no/such/file', /cannot read the arguments in \/no\/such\/file/],
    ['echo :::: /', /cannot read the arguments in \/: EISDIR/],
    ['echo', /stdin:2: the argument contains a NUL byte/, 'a\nb\0c\0'],
    ['echo', /stdin:1: the argument is longer than 128 kB/, 'x'.repeat(200_000)],
  ];
  for (const [line, message, stdin] of cases) await t.throwsAsync(commands(line.split(' '), stdin), { message });
});

test('an argument is one word in every quoting context, and is never run', (t) => {
  const arg = '  $(echo run) `echo run` \'"* ; \\ ';
  const scripts = [
    'printf %s {}',
    'printf "%s" {}',
    'printf %s "{}"',
    "printf %s '{}'",
    'printf %s "$(printf %s {})"',
    'x=`printf %s {}`; printf %s "$x"',
    ': $((({#}) + {#})) "it\'s" \\"; printf %s {}',
    'f() { printf %s {}; }; f other',
  ];
  for (const SHELL of ['/bin/sh', '/bin/bash'])
    for (const script of scripts) {
      const [file = '', ...args] = new CommandTemplate([script], 1, { ...ENV, SHELL }).argv({ args: [arg], seq: 1 });
      t.is(execFileSync(file, args, { encoding: 'utf8' }), arg, `${SHELL}: ${script}`);
    }
});

test('a plain command runs without a shell', (t) => {
  const argv = (command: string) => new CommandTemplate([command], 2, ENV).argv({ args: ['a b', ''], seq: 7 });
  t.deepEqual(argv('./sim  --in={1} {2} x{}y out.{#}'), ['./sim', '--in=a b', '', 'xa b', 'y', 'out.7']);
  t.is(argv('exit {#}')[0], '/bin/sh');
});

test('a long list is read only a bounded distance ahead of the jobs', async (t) => {
  const input = new PassThrough();
  const reader = new LineReader(input, 'stdin', '\n');
  const block = 'argument\n'.repeat(8192);
  for (let i = 0; i < 200; i++) input.write(block);
  input.end();
  t.is(await reader.next(), 'argument');
  for (let i = 0; i < 300; i++) await turn();
  t.true(input.writableLength > 150 * block.length);
  t.is(reader.count, undefined);
});
