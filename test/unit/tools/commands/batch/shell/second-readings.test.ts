// Runs commands in which a shell reads an argument a second time, with arguments that leave a trace if they are run.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { CommandTemplate, type TemplateOptions } from '#runtime/tools/commands/batch/shell/command-template.ts';

const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-readings-'));
test.after.always(() => rmSync(directory, { recursive: true }));

// Like the real programs, these give their command to a shell.
writeFileSync(path.join(directory, 'ssh'), '#!/bin/sh\nshift 3; exec sh -c "${*:-sh}"\n', { mode: 0o755 });
writeFileSync(path.join(directory, 'su'), '#!/bin/sh\nexec sh -c "$4"\n', { mode: 0o755 });
writeFileSync(path.join(directory, 'watch'), '#!/bin/sh\nshift 2; exec sh -c "$*"\n', { mode: 0o755 });
writeFileSync(path.join(directory, 'launch'), '#!/bin/sh\nshift; exec "$@"\n', { mode: 0o755 });

const PATH = `${directory}:/usr/bin:/bin`;
const OPTIONS = { replace: undefined, names: undefined, maxPosition: 2, appends: true, repeatsWords: false };
const TRACE = ` a[$(touch oops)] \`touch oops\`;touch oops;';touch oops;'";touch oops;" * \\\ntouch oops\nE\n#{a,b}\\`;

function templateOf(command: string | string[], shell = '/bin/bash', options?: Partial<TemplateOptions>) {
  const quote = typeof command !== 'string';
  return new CommandTemplate([command].flat(), { ...OPTIONS, quote, ...options }, { PATH, SHELL: shell });
}

/** Runs a job in an empty directory, and returns its output and the files that it left. */
function run(template: CommandTemplate, ...args: string[]) {
  template.check({ args, seq: 1 });
  const [file = '', ...rest] = template.argv({ args, seq: 1, slot: 1 });
  const cwd = mkdtempSync(path.join(directory, 'job-'));
  const { stdout, stderr } = spawnSync(file, rest, {
    cwd,
    encoding: 'utf8',
    env: { PATH },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return { output: stdout + stderr, files: readdirSync(cwd) };
}

/** Each command prints its argument. */
const PORTABLE = [
  'trap "printf %s {}" EXIT',
  `trap -- 'printf %s "{}"' EXIT`,
  `x={}; trap 'printf %s "$x"' EXIT`,
  't=$(echo a); trap "test $t" EXIT; eval "$(echo :)"; printf %s {}',
  'eval printf %s {}',
  `command eval "x='{}'"; printf %s "$x"`,
  'sh -c "printf %s {}"',
  `bash -o pipefail -ec 'cd "$PWD"; printf %s "$(printf %s {})"'`,
  '/bin/sh -c "cd $PWD && printf %s {}"',
  `sh -c 'printf %s "$1"' sh {}`,
  `sh -c "eval 'printf %s {}'"`,
  'env A=1 timeout -s KILL 60 nice -n 1 bash -c "printf %s {}"',
  'launch image sh -c "printf %s {}"',
  'echo a | xargs sh -c "printf %s {}"',
  'find . -prune -exec sh -c "printf %s {}" \\;',
  'flock . -c "printf %s {}"',
  'flock . sh -c "printf %s {}"',
  'su - bob -c "printf %s {}"',
  'ssh -p 22 host printf %s {}',
  `ssh -p 22 host "sh -c 'printf %s {}'"`,
  'ssh -p 22 host sh <<E\nprintf %s {}\nE',
  'watch -n 1 printf %s {}',
  'sh <<E\nprintf %s "{}" \\\n$none\nE',
  `sh <<'E'\nprintf %s '{}'\nE`,
  'flock --timeout 60 . -c "printf %s {}"',
  'launch image bash -Ec "printf %s {}"',
  'bash -oc pipefail "printf %s {}"',
  'ENV={} printenv ENV | head -c -1',
  'launch - true -e ssh {} host:; printf %s {}',
  'command -v bash >/dev/null && printf %s {}',
  'printf %s {} | grep -z -v -e watch -e sh | tr -d "\\0"',
];
const BASH_ONLY = ['bash <<<"printf %s {}"', 'x={}; eval "printf %s ${x@Q}"', '. /dev/stdin <<<"printf %s {}"'];

for (const [shell, commands] of [
  ['/bin/sh', PORTABLE],
  ['/bin/bash', [...PORTABLE, ...BASH_ONLY]],
] as const)
  test(`an argument stays one word of text in a script that ${shell} passes on`, (t) => {
    for (const command of commands)
      t.deepEqual(run(templateOf(command, shell), TRACE), { output: TRACE, files: [] }, command);
  });

test('a trap removes the file of its job and no other', (t) => {
  const command = 'touch thesis; trap "rm -f {}.tmp" EXIT; touch {}.tmp';
  for (const shell of ['/bin/sh', '/bin/bash', '/bin/zsh'])
    t.deepEqual(run(templateOf(command, shell), 'thesis draft'), { output: '', files: ['thesis'] });
});

test('a script gets several arguments and empty ones as words, and -q changes nothing about quoting', (t) => {
  for (const command of ['sh -c "printf %s: {}"', 'eval printf %s: {}'])
    t.is(run(templateOf(command), 'a b', '', "it's").output, "a b::it's:");
  t.is(run(templateOf(['sh', '-c', 'printf %s {}']), TRACE).output, TRACE);
  t.is(run(templateOf(`sh -c 'x={}; echo "$x"'`), 'a', 'false').output, 'a false\n');
});

test('-X allows for the quoting when it fills a command', (t) => {
  const arg = ' '.repeat(1000);
  const template = templateOf('eval eval echo {}', '/bin/sh', { repeatsWords: true });
  t.true(template.argv({ args: [arg], seq: 1 }).join('').length < template.baseBytes + template.bytesFor([arg]));
});

test('>& writes both outputs to the file that the argument names', (t) => {
  const both = '{ echo out; echo err >&2; }';
  for (const command of [`${both} >& {}.log`, `${both} 1>&"{}.log"</dev/null`, `f={}; ${both} >&"$f.log"`])
    t.deepEqual(run(templateOf(`${command}; cat {}.log`), TRACE), { output: 'out\nerr\n', files: [`${TRACE}.log`] });
  t.deepEqual(run(templateOf('echo {2} >&{1}'), '2', 'a b'), { output: 'a b\n', files: [] });
});

test('sh -c {} runs the argument, and a shell runs the file that an argument names', (t) => {
  for (const command of ['sh -c {}', 'sh -c', 'timeout 60 bash -ec "{}"', 'ssh -p 22 host sh -c {}'])
    t.is(run(templateOf(command), 'echo "a  b" | cat').output, 'a  b\n', command);
  for (const command of ['sh {}', 'sh <{}', '. ./{}', 'cat {} | sh', 'ssh -p 22 host sh <{}'])
    t.is(run(templateOf(`echo echo ran >{}; ${command}`), "Bob's $1").output, 'ran\n', command);
});

/** Each command comes with the cause that its refusal names. */
const REFUSED = [
  ['eval {}', 'eval'],
  ['trap {} EXIT', 'trap'],
  ['x={}; eval $x', 'eval'],
  ['x={}; y="a $x"; trap "echo $y" EXIT', 'trap'],
  ['for x in {}; do sh -c "echo $x"; done', 'sh -c'],
  ['echo {} | while read -r x; do eval "echo $x"; done', 'eval'],
  ['printf -v x %s {}; eval "echo $x"', 'eval'],
  ['f() { eval "echo $1"; }; f {}', 'eval'],
  ['f() { echo {}; }; eval "$(f)"', 'eval'],
  ['cd {}; eval "echo $PWD"', 'eval'],
  [`env x={} sh -c 'eval "echo $x"'`, 'eval'],
  [`sh -c 'eval "echo $1"' sh {}`, 'eval'],
  ['bash -c "echo $(basename {})"', 'bash -c'],
  ["sh -c 'echo `echo {}`'", 'sh -c'],
  ["sh -c 'echo ${x:-{}}'", 'sh -c'],
  ["sh -c 'echo \\{}'", 'sh -c'],
  ["sh -c 'true # {}'", 'sh -c'],
  ["sh -c 'cat <<E\n{}\nE'", 'sh -c'],
  [`sh -c 'echo "{}'`, 'sh -c'],
  ['fish -c "echo {}"', 'fish -c'],
  ['$RUN -c "echo {}"', 'a program with -c'],
  ['bash -c "echo >& {}"', '>&'],
  ['f={}; echo >&"$f"', '>&'],
  ['echo echo {} | sh', 'sh'],
  ['echo {} | { cd /; sudo -u bob bash -s; }', 'bash'],
  ['echo {} | ssh host', 'ssh'],
  ['echo {} | at now', 'at'],
  ['cat <<E | sh\necho {}\nE', 'sh'],
  ['source <(echo {})', 'source'],
  ['echo {} | xargs sh -c', 'sh -c'],
  ['echo {} | xargs -I% sh -c "echo %"', 'xargs with sh -c'],
  ['ssh -o ProxyCommand={} host true', 'ssh'],
  ['prlimit --cpu=60 ssh host echo {}', 'ssh'],
  ['timeout --kill-after 5 60 ssh host echo {}', 'ssh'],
  ['timeout --signal KILL 60 flock . -c "echo {}"', 'flock'],
  ['/opt/bin/ssh host echo {}', 'ssh'],
  ['env -S "echo {}"', 'env'],
  ['sudo -i echo {}', 'sudo'],
  ['parallel echo {} ::: a', 'parallel'],
  ['alias e=eval\ne {}', 'alias'],
  ['compgen -W {}', 'compgen'],
  ['mapfile -C {} -c 1', 'mapfile -C'],
  ['x={}; $x', "the command's name"],
  ['x={}; echo "${x@P}"', '${…@P}'],
  ['RANDOM={}', 'the variable RANDOM'],
  ['x={}; export OPTIND=$x', 'the variable OPTIND'],
  ['read RANDOM <<<{}', 'the variable RANDOM'],
  ['PS4={}; set -x; true', 'the variable PS4'],
  ['env BASH_ENV={} bash script', 'the variable BASH_ENV'],
] as const;

test('special characters are refused where they cannot be quoted, and the message names the cause', (t) => {
  for (const [command, cause] of REFUSED) {
    const check = (arg: string) => () => templateOf(command).check({ args: [arg], seq: 1 });
    const message = `job 1: 'a b' has special characters, and could be split or run as code by ${cause}`;
    t.like(t.throws(check('a b'), { message }, command), { code: 'PLUMP_INPUT' });
    t.notThrows(check('dir/run-1.csv'), command);
  }
  t.is(run(templateOf('n={1}; eval "echo $n"; echo {2}'), '1', 'a b').output, '1\na b\n');
});

test('a subscript is refused where a script or an option would evaluate it', (t) => {
  const subscript = 'a[$(touch oops)]';
  const cases: [string, ...string[]][] = [
    ["bash -c 'echo $(( {} ))'", subscript],
    ["bash -c 'echo $(( $1 ))' bash {}", subscript],
    ["eval 'unset {}'", subscript],
    ['eval a[{}]=1', subscript],
    ['zsh -c "exit {}"', subscript],
    ['x={}; RANDOM=x', subscript],
    ["x={}; PS4='$((x))'; set -x; true", subscript],
    ['printf {} x', `-v${subscript}`],
    ['[ {1} {2} ]', '-v', subscript],
  ];
  for (const [command, ...args] of cases)
    t.throws(() => templateOf(command).check({ args, seq: 1 }), { message: /arithmetic/ }, command);
});

test('several arguments are refused where a script would get only the first', (t) => {
  const repeated = (command: string | string[]) => templateOf(command, '/bin/sh', { repeatsWords: true });
  for (const template of [repeated('sh -c {}'), templateOf('cd .; sh -c {}'), repeated('sh -c "echo>{}"')])
    t.throws(() => run(template, 'a', 'b'), { message: /only its first argument/ });
  for (const template of [
    repeated('sh -c "echo {}"'),
    repeated('trap "echo {}" EXIT'),
    templateOf(['sh', '-c', 'echo {}']),
  ]) {
    t.throws(() => run(template, 'a', 'b'), { message: /only its first argument/ });
    t.is(run(template, 'a').output, 'a\n');
  }
  for (const template of [
    repeated('eval echo {}'),
    templateOf(['ssh', '-p', '22', 'host', 'echo {}']),
    templateOf('sh -c "echo {}"'),
    repeated(['sh', '-c', 'echo "$@"', 'sh', '{}']),
  ])
    t.is(run(template, 'a', 'b').output, 'a b\n');
});
