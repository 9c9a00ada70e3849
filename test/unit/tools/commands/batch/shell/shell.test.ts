// Runs the commands that a batch builds in real shells.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { CommandTemplate, type TemplateOptions } from '#runtime/tools/commands/batch/shell/command-template.ts';
import { busybox } from '../../../../../helpers/builder/busybox.ts';

const PATH = '/usr/bin:/bin';
const OPTIONS = {
  replace: undefined,
  names: undefined,
  maxPosition: 2,
  appends: true,
  quote: false,
  repeatsWords: false,
};
const HOSTILE = '  $(echo run) `echo run` \'"* ; \\ &\nEND\n${1} x';
const SUBSCRIPT = 'a[$(echo run >&2)]';

const templateOf = (command: string, options: Partial<TemplateOptions> = {}) =>
  new CommandTemplate([command], { ...OPTIONS, ...options }, { PATH });

/** Returns the output of a job, whose command must need a shell. */
function output(shell: readonly string[], command: string, args: string[], options?: Partial<TemplateOptions>): string {
  const template = templateOf(command, options);
  template.check({ args, seq: 1 });
  const [file = '', ...rest] = [...shell, ...template.argv({ args, seq: 1, slot: 1 }).slice(1)];
  return execFileSync(file, rest, { encoding: 'utf8', env: { PATH }, stdio: ['ignore', 'pipe', 'pipe'] });
}

/** Each command prints its argument, unless it comes with its output, in which @ is the argument. */
const PORTABLE: readonly (string | [string, string])[] = [
  'printf "%s" {}',
  'printf %s "{}"',
  "printf %s '{}'",
  'printf %s \\{}',
  ['printf %s "\\{}" \'\\{}\'', '\\@\\@'],
  'printf %s "$(printf %s {})"',
  'x=`printf %s {}`; printf %s "$x"',
  'printf %s "`printf %s {}`"',
  'printf %s "$(case a in a) printf %s {};; esac)"',
  'printf %s "$none{}"',
  'printf %s ${none:-{}}',
  'printf %s "${none:-{}}"',
  ['x={}{}y; printf %s "${x#{}}"', '@y'],
  ': $((({#}) + {%})) "it\'s" \\"; printf %s {}',
  "# it's {}\nprintf %s {} # isn't it",
  'f() { printf %s {}; }; f other',
  'printf %s "$@"; set -- a b; shift; printf %s {}',
  'set -eu; eval "set -- a"; printf %s {}',
  '\nprintf "%s"\n',
  ['cat <<END\n"{}" \'{}\' \\{} $(printf %s {}) ${none:-{}}\nEND', '"@" \'@\' \\@ @ @\n'],
  ["cat <<'E' | cat\n$HOME `a` \\{} \\\nEND\nE\nprintf %s {}", '$HOME `a` \\@ \\\nEND\n@'],
  ['cat <<-"A"; cat <<\\B\n\t{}\n\tA\n${#}{}\nB', '@\n${#}@\n'],
  'x=$(cat <<"E"\n{}\nE\n); printf %s "$x"',
];
const BASH_ONLY: typeof PORTABLE = [
  ["printf %s $'\\t{}\\t'", '\t@\t'],
  ['cat <<<{}', '@\n'],
  'cat <(printf %s {})',
  'a=(x {}); printf %s "${a[1]}"',
  'declare -A a; a[{}]=1; printf %s "${!a[@]}"',
  '[[ {} == {} && {} =~ {} ]] && printf %s {}',
  'x=a; printf %s "${x/a/{}}"',
  'f() { printf %s {}; }; export -f f; bash -c f',
];

test('an argument is exactly its text in every context of dash, bash and busybox', async (t) => {
  for (const shell of [['dash'], ['bash'], [await busybox(), 'sh']])
    for (const each of shell[0] === 'bash' ? [...PORTABLE, ...BASH_ONLY] : PORTABLE) {
      const [command, expected] = typeof each === 'string' ? [each, '@'] : each;
      t.is(
        output(shell, command, [HOSTILE]),
        expected.replaceAll('@', () => HOSTILE),
        `${shell[0]}: ${command}`,
      );
    }
});

test('several arguments are one word in an assignment, and -X repeats the word around them', (t) => {
  t.is(output(['dash'], 'x={}; echo "$x"', ['a', 'false']), 'a false\n');
  const command = 'printf "<%s>" "in {}".x {1} y$(echo {.}-|tr " " +);echo';
  t.is(output(['dash'], command, ['a.1', 'b'], { repeatsWords: true }), '<in a.1.x><in b.x><a.1><ya-+b->\n');
});

test('arithmetic takes numbers and nothing else', (t) => {
  const commands = [
    'echo $(( {} + 1 ))',
    'echo $[ "{}" + 1 ]',
    'echo $(( ${none:-{}} + 1 ))',
    'cat <<E\n$(({}+1))\nE',
    '(( x = {} + 1 )); echo $x',
    'for ((i = 0; i <= {}; i++)); do :; done; echo $i',
    'let x={}+1; echo $x',
    'declare -i x={}+1; echo $x',
    '[[ {} -eq 2 ]] && echo 3',
    'a=(1 2 3); echo ${a[{}]}',
    'a[{}]=3; echo ${a[2]}',
    'x=123; echo ${x:{}}',
  ];
  for (const command of commands) {
    t.is(output(['bash'], command, ['2']), '3\n', command);
    for (const arg of [SUBSCRIPT, 'x', '1.5', ''])
      t.throws(() => output(['bash'], command, [arg]), { message: /^job 1: '.*' is not a whole number/ }, command);
  }
  t.is(output(['dash'], 'echo $(( 1 - {1} + $(printf %s {2} | wc -c) ))', ['-1', 'a b']), '5\n');
  t.is(output(['bash'], 'echo {1..{}} {a,{}}', ['3']), '1 2 3 a 3\n');
});

test('an argument that bash would run on the way through a variable or a name is refused', (t) => {
  const commands = [
    'n={}; echo $((n + 1))',
    'f() { (( $1 )); }; f {}',
    'echo $(( $(echo {}) ))',
    'n={}; [[ $n -gt 1 ]]',
    'declare -i n; n={}',
    'n={}; echo ${!n}',
    'a=([{}]=1)',
    'read {}',
    'printf -v {} x',
    '[ -v {} ]',
    '[[ -v {} ]]',
    'declare {}=1',
  ];
  for (const command of commands)
    t.throws(
      () => templateOf(command).check({ args: [SUBSCRIPT], seq: 1 }),
      { message: /could be run as code/ },
      command,
    );
  t.is(output(['bash'], 'n={}; echo $((n + 1))', ['1 + 1']), '3\n');
});

test('a command that cannot take its arguments as text is refused', (t) => {
  const cases: [string, RegExp][] = [
    ['echo "{}', /syntax error: unterminated double quote/],
    ['echo ${x{}}', /in the name of a variable/],
    ['for {} in a; do :; done', /in the name of a variable/],
    ['cat <<{}\na\n', /in the delimiter of a here-document/],
    ['cat <<E\na\nE\n', /in a here-document that does not end/],
    ['echo `echo \\{}`', /inside backquotes/],
  ];
  for (const [command, message] of cases) t.throws(() => templateOf(command), { message }, command);
});

test('a plain command runs without a shell', (t) => {
  const argv = (command: string) => templateOf(command).argv({ args: ['a b', ''], seq: 7 });
  t.deepEqual(argv('./sim  --in={1} {2} x{}y out.{#}'), ['./sim', '--in=a b', '', 'xa b', 'y', 'out.7']);
  t.is(argv('exit {#}')[0], '/bin/sh');
});

test('a subscript that several arguments form together is refused', (t) => {
  const template = templateOf('n={2}{1}; echo $((n + 1))');
  t.throws(() => template.check({ args: ['$(id)]', 'a['], seq: 1 }), { message: /could be run as code/ });
  t.throws(() => template.check({ args: ['(id)]', 'a[$'], seq: 1 }), { message: /could be run as code/ });
  t.notThrows(() => template.check({ args: ['1]', 'a['], seq: 1 }));
});

test("a substitution that would land in the command's own subscript is refused", (t) => {
  const commands = [
    'n=a[{}]; echo $((n + 1))',
    'n={}; echo $((a[$n]))',
    'n={}; m=a[$n]; echo $((m))',
    'declare -A a; n={}; (( a[$n]++ ))',
    'declare -A other; a[b[{}]]=1',
    'unset "a[{}]"',
    'declare -a a="({})"',
    'declare -a "a=({})"',
  ];
  const check = (command: string, arg: string) => () => templateOf(command).check({ args: [arg], seq: 1 });
  for (const command of commands)
    for (const arg of ['$(id)', '`id`']) t.throws(check(command, arg), { message: /could be run as code/ }, command);
  t.throws(check('n=a[{.}{/}]; echo $((n))', '(id)/(id)$.x'), { message: /could be run as code/ });
  t.throws(check('declare -a a={}', '($(id))'), { message: /could be run as code/ });
  t.throws(check('declare -A other; a[{}]=1', SUBSCRIPT), { message: /could be run as code/ });
});
