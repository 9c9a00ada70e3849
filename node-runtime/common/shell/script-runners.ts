// Knows which builtins and programs give their arguments or their stdin to a shell.
import { COMPUTED, MARKERS, ONE_MARKER, type ShellWord } from './shell-words.ts';

type Words = readonly ShellWord[];

/** Receives what a command does with its words. A word that is not reported stays text. */
export interface Reader {
  /** A builtin or a program is called, perhaps by another one. */
  call(program: string, args: Words, name: ShellWord): void;
  /** A POSIX shell runs these words, joined by spaces. */
  script(program: string, words: Words): void;
  /** This word alone is a script, so a word after it is no part of that script. */
  onlyWord(words: Words): void;
  /** A POSIX shell runs the command's stdin. */
  stdin(program: string): void;
  /** This shell text may be run in a way for which no quoting is known. Without it, any text of the command may be. */
  unknown(program: string, text?: string): void;
}

type Runner = (program: string, args: Words, reader: Reader) => void;

const namesIn = (list: string) => new Set(list.split(/\s+/));

/** The builtins of bash, dash and BusyBox. */
const BUILTINS = namesIn(`. : [ alias bg bind break builtin caller cd chdir command compgen complete compopt continue
  declare dirs disown echo enable eval exec exit export false fc fg getopts hash help history jobs kill let local logout
  mapfile popd printf pushd pwd read readarray readonly return set shift shopt source suspend test times trap true type
  typeset ulimit umask unalias unset wait`);
/** The builtins that never run an argument. shell-context.ts covers those of them that take the name of a variable. */
const TEXT_BUILTINS = namesIn(`: [ break cd chdir continue declare dirs echo exit export false getopts kill let local
  popd printf pushd pwd read readonly return set shift test true type typeset ulimit umask unset wait`);
const POSIX_SHELL = /^(r?ba|da|a|z|m?k|ya|po)?sh$/;
const OTHER_SHELL = /^(t?csh|fish)$/;
const SHELL_VARIABLE = /^"?\$\{?(SHELL|BASH)\b[^/]*$|^"?\$\{SHELL:?-/;
const COMMAND_OPTION = /^-[a-zA-Z]*c[a-zA-Z]*$/;
/** The programs that start a shell, and whose names are unlikely to be other text. */
const DISTINCT_RUNNER = /(?:^|\/)(ssh|rsh|su|runuser|flock)$/;
const STDIN = /^(-|\/dev\/stdin|\/(dev|proc\/self)\/fd\/\d+)$/;

/**
 * The programs that execute their remaining arguments, each with the letters of the options that take a value, and the
 * number of its own operands.
 */
const WRAPPERS = new Map<string, readonly [options: string, operands?: number]>([
  ['builtin', ['']],
  ['busybox', ['']],
  ['chroot', ['', 1]],
  ['chrt', ['', 1]],
  ['command', ['']],
  ['doas', ['uC']],
  ['env', ['uC']],
  ['exec', ['a']],
  ['flock', ['wE', 1]],
  ['ionice', ['cn']],
  ['nice', ['n']],
  ['nohup', ['']],
  ['plumpos', ['']],
  ['setsid', ['']],
  ['sshpass', ['pfd']],
  ['stdbuf', ['ioe']],
  ['sudo', ['ugCDhpRrTtU']],
  ['taskset', ['', 1]],
  ['time', ['fo']],
  ['timeout', ['sk', 1]],
  ['xargs', ['adEILnPs']],
]);

const RUNNERS = new Map<string, Runner>([
  ['.', source],
  ['alias', (program, _, reader) => reader.unknown(program)],
  ['at', (program, _, reader) => reader.stdin(program)],
  ['batch', parallel],
  ['command', commandBuiltin],
  ['env', wrapperUnless(/^-[iv0]*S|^--split-string/)],
  ['eval', (program, args, reader) => reader.script(program, operandsOf(args, ''))],
  ['find', find],
  ['flock', flock],
  ['mapfile', mapfile],
  ['parallel', parallel],
  ['readarray', mapfile],
  ['rsh', ssh],
  ['runuser', su],
  ['sbatch', (program, args, reader) => commandOption(program, args, reader, otherProgram, /^--wrap(=|$)/)],
  ['script', su],
  ['sem', parallel],
  ['sg', unknown],
  ['source', source],
  ['ssh', ssh],
  ['su', su],
  ['sudo', wrapperUnless(/^-[EHn]*[is]|^--(login|shell)$/)],
  ['tmux', unknown],
  ['trap', (program, args, reader) => scriptWord(program, operandsOf(args, '').slice(0, 1), reader)],
  ['watch', watch],
  ['xargs', xargs],
]);

/** Reports what a simple command does with its words. */
export function readCommand([name, ...args]: Words, reader: Reader): void {
  if (name === undefined) return;
  const program = programOf(name);
  reader.call(program, args, name);
  if (TEXT_BUILTINS.has(program)) return;
  const fallback = WRAPPERS.has(program) ? wrapper : BUILTINS.has(program) ? unknown : otherProgram;
  (RUNNERS.get(program) ?? (isShell(program) ? shell : fallback))(program, args, reader);
}

/** A program of the user's own, such as ./watch, keeps its directory. */
function programOf({ value, text }: ShellWord): string {
  if (SHELL_VARIABLE.test(text)) return '$SHELL';
  const name = value.slice(value.lastIndexOf('/') + 1);
  return isShell(name) || /^(\/usr(\/local)?)?\/s?bin\//.test(value) ? name : value;
}

function isShell(program: string): boolean {
  return program === '$SHELL' || POSIX_SHELL.test(program) || OTHER_SHELL.test(program);
}

/** @param letters the options that take a value */
function operandsOf(args: Words, letters: string): Words {
  const takesValue = new RegExp(`^[-+][^-${letters}]*[${letters}]$`);
  let at = 0;
  for (let word = args[0]; word !== undefined && /^-|^\+[a-zA-Z]+$/.test(word.value); word = args[at]) {
    at += takesValue.test(word.value) ? 2 : 1;
    if (word.value === '--') break;
  }
  return args.slice(at);
}

function optionsOf(args: Words, letters: string): Words {
  return args.slice(0, args.length - operandsOf(args, letters).length);
}

function has(words: Words, pattern: RegExp): boolean {
  return words.some(({ value }) => pattern.test(value));
}

function unknown(program: string, args: Words, reader: Reader): void {
  reader.unknown(program, args.map(({ text }) => text).join(' '));
}

function scriptWord(program: string, word: Words, reader: Reader): void {
  reader.onlyWord(word);
  reader.script(program, word);
}

/** A shell's -o takes the next word wherever it stands in a group of options, so it is moved to the end. */
function shellArguments(all: Words): Words {
  const args = all.filter((_, at) => !/^--(rc|init-)file$/.test(all[at - 1]?.value ?? ''));
  return args.map((word) => ({ ...word, value: word.value.replace(/^([-+][a-zA-Z]*?)([oO])([a-zA-Z]+)$/, '$1$3$2') }));
}

function shell(program: string, all: Words, reader: Reader): void {
  const args = shellArguments(all);
  const [options, operands] = [optionsOf(args, 'oO'), operandsOf(args, 'oO')];
  const script = operands.slice(0, 1);
  if (has(options, /^--(version|help)$/)) return;
  if (has(options, /^-[a-zA-Z]*c|^--command$/)) {
    reader.onlyWord(script);
    // With `sh -c {}`, the user asks for the argument to be run.
    if (has(script, ONE_MARKER)) return;
    if (OTHER_SHELL.test(program)) unknown(`${program} -c`, script, reader);
    else reader.script(`${program} -c`, script);
  } else if (operands.length > 0 && !has(options, /^-[a-zA-Z]*s/)) source(program, operands, reader);
  else if (OTHER_SHELL.test(program)) reader.unknown(program);
  else reader.stdin(program);
}

/** An argument may name the file to run, but must not be its content. */
function source(program: string, args: Words, reader: Reader): void {
  const [file] = args[0]?.value === '--' ? args.slice(1) : args;
  if (file?.text.startsWith('<(') === true) reader.unknown(program, file.text);
  else if (STDIN.test(file?.value ?? '')) reader.stdin(program);
}

function wrapper(program: string, args: Words, reader: Reader): void {
  const [letters = '', count = 0] = WRAPPERS.get(program) ?? [];
  const rest = operandsOf(args, letters).slice(count);
  const start = rest.findIndex(({ value }) => !/^\w+=/.test(value));
  if (start >= 0) readCommand(rest.slice(start), reader);
}

/** With -v or -V, it only looks the name up. */
function commandBuiltin(program: string, args: Words, reader: Reader): void {
  if (!has(optionsOf(args, ''), /v/i)) wrapper(program, args, reader);
}

/** @param option makes the wrapper parse its arguments */
function wrapperUnless(option: RegExp): Runner {
  return (program, args, reader) => {
    const letters = WRAPPERS.get(program)?.[0] ?? '';
    if (!has(optionsOf(args, letters), option)) wrapper(program, args, reader);
    else if (operandsOf(args, letters).length === 0) reader.unknown(program);
    else unknown(program, args, reader);
  };
}

/** Any program may start a shell, as in `docker run IMAGE sh -c …`, and a name that is computed may be that of a shell. */
function otherProgram(program: string, args: Words, reader: Reader): void {
  const option = args.findIndex(({ value }) => COMMAND_OPTION.test(value));
  const isComputed = program.includes(COMPUTED) || program.search(MARKERS) >= 0;
  const script = args.slice(option + 1, option + 2);
  if (isComputed && option >= 0 && has(script, /\s/)) unknown('a program with -c', script, reader);
  mayBeRunner(program, args, reader);
  for (const [at, word] of args.entries()) {
    // A command may have thousands of arguments, so the rest is copied only for these two.
    if (DISTINCT_RUNNER.test(word.value)) mayBeRunner(word.value, args.slice(at + 1), reader);
    if (!isShell(programOf(word))) continue;
    const rest = shellArguments(args.slice(at + 1));
    if (!has(optionsOf(rest, 'oO'), COMMAND_OPTION)) continue;
    // A single word may also be a file, as in `grep sh -c dir/{}`, which quoting would spoil.
    const operand = operandsOf(rest, 'oO').slice(0, 1);
    if (has(operand, /\s/)) readCommand([word, ...rest], reader);
    else if (!has(operand, ONE_MARKER)) unknown(`${programOf(word)} -c`, operand, reader);
    return;
  }
}

/** If it is not certain that a word names the program to run, the text that would be its script cannot be quoted. */
function mayBeRunner(word: string, args: Words, reader: Reader): void {
  const name = DISTINCT_RUNNER.exec(word)?.[1];
  if (name === undefined) return;
  RUNNERS.get(name)?.(name, args, {
    call: () => {},
    onlyWord: () => {},
    stdin: () => {},
    script: (program, words) => unknown(program, words, reader),
    unknown: (program, text) => void (text !== undefined && reader.unknown(program, text)),
  });
}

function flock(program: string, args: Words, reader: Reader): void {
  const short = args.map((word) => (/^--(t|w|con)[a-z-]*$/.test(word.value) ? { ...word, value: '-w' } : word));
  commandOption(program, short, reader, wrapper);
}

/** Reads the script that follows an option, or leaves the command to `otherwise`. */
function commandOption(
  program: string,
  args: Words,
  reader: Reader,
  otherwise: Runner,
  option = /^-[a-z]*c$|^--(session-)?command(=|$)/,
): void {
  // The options of flock end where its command begins.
  const own = program === 'flock' ? operandsOf(args, 'wE').slice(1, 2) : args;
  const word = own.find(({ value }) => option.test(value));
  if (word === undefined) return otherwise(program, args, reader);
  const at = args.indexOf(word) + 1;
  const isAttached = word.value.includes('=');
  const script = isAttached ? [{ ...word, value: word.value.replace(option, '') }] : args.slice(at, at + 1);
  scriptWord(program, script, reader);
}

function su(program: string, args: Words, reader: Reader): void {
  if (program === 'runuser' && has(optionsOf(args, 'ugG'), /^-u$/)) readCommand(operandsOf(args, 'ugG'), reader);
  else commandOption(program, args, reader, () => reader.unknown(program));
}

/** ssh accepts options before and after the host. */
function ssh(program: string, args: Words, reader: Reader): void {
  const letters = 'BbcDEeFIiJLlmOoPpQRSWw';
  const command = operandsOf(operandsOf(args, letters).slice(1), letters);
  const settings = args.slice(0, args.length - command.length).filter(({ value }) => /command[ =]/i.test(value));
  unknown(program, settings, reader);
  if (command.length > 0) reader.script(program, command);
  else if (!has(args, /^-[a-z]*[GNOV]/)) reader.stdin(program);
}

function watch(program: string, args: Words, reader: Reader): void {
  const letters = 'nq';
  const short = args.map((word) => (word.value === '--interval' ? { ...word, value: '-n' } : word));
  if (has(optionsOf(short, letters), /^-[a-z]*x|^--exec$/)) readCommand(operandsOf(short, letters), reader);
  else reader.script(program, operandsOf(short, letters));
}

/** GNU parallel and a nested batch treat the words of their lists as text. */
function parallel(program: string, args: Words, reader: Reader): void {
  const lists = args.findIndex(({ value }) => value.startsWith(':::'));
  const command = lists < 0 ? args : args.slice(0, lists);
  if (operandsOf(command, 'jP').length === 0) reader.unknown(program);
  else unknown(program, command, reader);
}

function mapfile(program: string, args: Words, reader: Reader): void {
  if (has(args, /^-\w*C/)) reader.unknown(`${program} -C`);
}

function find(program: string, args: Words, reader: Reader): void {
  for (const [at, { value }] of args.entries()) {
    if (!/^-(exec|ok)(dir)?$/.test(value)) continue;
    const end = args.findIndex((word, index) => index > at && /^[;+]$/.test(word.value));
    readCommand(args.slice(at + 1, end < 0 ? undefined : end), inserting(program, '{}', reader));
  }
}

function xargs(program: string, args: Words, reader: Reader): void {
  const letters = WRAPPERS.get(program)?.[0] ?? '';
  const options = optionsOf(args, letters).map(({ value }) => value);
  const match = /(?:^| )(?:-[0rt]*I ?|-i|--replace=?)(\S*)/.exec(options.join(' '));
  const command = operandsOf(args, letters);
  // Without -I, the input follows the command, so it can be a script or a part of one.
  const input = { text: '"$@"', value: COMPUTED, expansions: ['"$@"'] };
  if (match === null) readCommand([...command, input], reader);
  else readCommand(command, inserting(program, match[1] || '{}', reader));
}

/** find and xargs put their input in the place of a string, without quoting it. */
function inserting(outer: string, replaced: string, reader: Reader): Reader {
  const script: Reader['script'] = (program, words) => {
    if (words.some(({ value }) => value.includes(replaced))) reader.unknown(`${outer} with ${program}`);
    reader.script(program, words);
  };
  return { ...reader, script };
}
