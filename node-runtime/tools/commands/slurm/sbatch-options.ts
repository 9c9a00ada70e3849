// The options of sbatch, and their three sources: the command line, SBATCH_* variables and #SBATCH lines.
import { messageOf } from '../../../common/base/errors.ts';
import type { OptionTable } from '../../../common/cli/options.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { ownLines } from '../../../common/guesses/submitting-script.ts';
import { type Given, getopt, usage } from './getopt.ts';
import { GPU_OPTIONS, IGNORED_OPTIONS, REFUSED_OPTIONS } from './unused-options.ts';

export const SBATCH_OPTIONS = {
  'job-name': { type: 'string', short: 'J', value: 'NAME', help: "the job's name (default: that of the script)" },
  output: { type: 'string', short: 'o', value: 'PATTERN', help: 'the file for stdout, with %j, %A, %a, %x and %u' },
  error: { type: 'string', short: 'e', value: 'PATTERN', help: 'the file for stderr (default: that for stdout)' },
  input: { type: 'string', short: 'i', value: 'PATTERN', help: 'the file for stdin' },
  'open-mode': { type: 'string', value: 'append|truncate', help: 'how to open the output files (default: truncate)' },
  chdir: { type: 'string', short: 'D', value: 'DIR', help: 'the working directory' },
  'cpus-per-task': {
    type: 'string',
    short: 'c',
    value: 'N',
    help: 'reserve this many CPUs for each task (default: 1)',
  },
  ntasks: { type: 'string', short: 'n', value: 'N', help: 'reserve the CPUs of this many tasks, on one PC' },
  'ntasks-per-node': { type: 'string', value: 'N', help: 'the same as --ntasks' },
  nodes: { type: 'string', short: 'N', value: '1', help: 'a job has one PC' },
  exclusive: { type: 'string', value: 'WHO', implied: '', help: 'reserve all CPUs of a PC' },
  mem: { type: 'string', value: 'SIZE', help: 'reserve this much memory, in MB or with K, M, G or T' },
  'mem-per-cpu': { type: 'string', value: 'SIZE', help: 'the same for each CPU' },
  time: { type: 'string', short: 't', value: 'TIME', help: 'the time limit, as MM, HH:MM:SS or D-HH' },
  signal: {
    type: 'string',
    value: '[B:]SIGNAL[@SECONDS]',
    help: 'signal the steps, or with B: the script, before the time limit',
  },
  array: { type: 'string', short: 'a', value: 'INDEXES[%N]', help: 'run one job for each index, at most N at a time' },
  dependency: {
    type: 'string',
    short: 'd',
    value: 'TYPE:ID…',
    help: 'wait for other jobs: after, afterok, afterany, afternotok or singleton',
  },
  'kill-on-invalid-dep': { type: 'string', value: 'yes|no', help: 'cancel the job if its dependency fails' },
  nodelist: { type: 'string', short: 'w', value: 'NODE', help: 'use only this member' },
  home: { type: 'flag', help: 'start the job on this PC' },
  nomig: {
    type: 'flag',
    help: 'never migrate the job; with --home, it reaches all mounts, sockets and FIFOs of this PC',
  },
  forward: { type: 'string', value: 'PORT,…', help: 'let the job reach these ports of 127.0.0.1 here' },
  exclude: { type: 'string', short: 'x', value: 'NODE,…', help: 'exclude these members' },
  export: { type: 'string', value: 'ALL|NONE|NAME[=VALUE],…', help: 'the variables that the job gets (default: ALL)' },
  requeue: { type: 'flag', help: 'start the job again if its host or this PC goes down' },
  'no-requeue': { type: 'flag', help: "let the job fail in that case (the default), and refuse 'scontrol requeue'" },
  hold: { type: 'flag', short: 'H', help: "do not start the job before 'scontrol release'" },
  wrap: { type: 'string', value: 'COMMAND', help: 'run this shell command in place of a script' },
  parsable: { type: 'flag', help: "print only the job's id" },
  quiet: { type: 'flag', short: 'Q', help: 'print only errors' },
  wait: { type: 'flag', short: 'W', help: "wait for the job's end, and exit with its status" },
  begin: {
    type: 'string',
    short: 'b',
    value: 'TIME',
    help: 'start no earlier than now+2hours, 22:00 or 2026-12-31T22:00',
  },
  mincpus: { type: 'string', value: 'N', help: 'reserve at least this many CPUs' },
  overcommit: { type: 'flag', short: 'O', help: 'let all tasks share the CPUs of one' },
  'tasks-per-node': { type: 'string', value: 'N', help: 'the same as --ntasks-per-node' },
  'tres-per-task': { type: 'string', value: 'cpu=N', help: 'the same as --cpus-per-task' },
  'test-only': { type: 'flag', help: 'check the job, and do not submit it' },
  'ignore-pbs': { type: 'flag', help: 'accept #PBS and #BSUB lines without a notice; they are never obeyed' },
  usage: { type: 'flag', short: 'h', help: 'show this help' },
  ...IGNORED_OPTIONS,
  ...GPU_OPTIONS,
  ...REFUSED_OPTIONS,
} as const satisfies OptionTable;

export type SbatchOptions = Given<typeof SBATCH_OPTIONS>;

/** The variables whose names do not follow from those of their options. */
const VARIABLES: Readonly<Record<string, string>> = {
  array: 'SBATCH_ARRAY_INX',
  mem: 'SBATCH_MEM_PER_NODE',
  time: 'SBATCH_TIMELIMIT',
};
const REGULAR_VARIABLES =
  `job-name output error input open-mode mem-per-cpu signal export exclusive requeue no-requeue wait
  partition account qos clusters reservation wckey gres gpus gpus-per-node gpus-per-task`.split(/\s+/);

/** Of two options that exclude each other, the later or stronger one counts. */
const RIVALS: Readonly<Record<string, string>> = {
  mem: 'mem-per-cpu',
  'mem-per-cpu': 'mem',
  requeue: 'no-requeue',
  'no-requeue': 'requeue',
};

const DIRECTIVE = /^#SBATCH(?:\s|$|--?[a-zA-Z])/;
/** The lines for other schedulers that decide which work is done, by the option that takes their place. */
const FOREIGN_DIRECTIVES = {
  array: /^#PBS\s(?:.*\s)?-[tJ]\s*\d|^#BSUB\s(?:.*\s)?-J.*\[\d/,
  dependency: /^#PBS\s.*\bdepend=|^#BSUB\s(?:.*\s)?-w\s/,
  export: /^#PBS\s(?:.*\s)?-v\s.*=/,
  chdir: /^#PBS\s(?:.*\s)?-d\s|^#BSUB\s(?:.*\s)?-cwd\s/,
};

/** The command line overrides the environment, which overrides the script. */
export function mergeOptions(script: string, env: Io['env'], commandLine: SbatchOptions): SbatchOptions {
  const merged: Record<string, string> = {};
  for (const [name, value] of [...directivesOf(script), fromEnvironment(env), commandLine].flatMap(
    Object.entries<string>,
  )) {
    delete merged[RIVALS[name] ?? ''];
    Object.assign(merged, withoutAlias(name, value));
  }
  return merged;
}

function withoutAlias(name: string, value: string): Record<string, string> {
  if (name === 'tasks-per-node') return { 'ntasks-per-node': value };
  if (name !== 'tres-per-task') return { [name]: value };
  const [, cpus] = /^cpu[=:](\d+)$/.exec(value) ?? [];
  if (cpus === undefined)
    throw usage(`--tres-per-task=${value} is refused: PlumpOS gives tasks only CPUs, as in cpu=2`);
  return { 'cpus-per-task': cpus };
}

/** Returns the numbers of the lines that look like directives and are not obeyed. */
export function unreadDirectives(script: string, options: SbatchOptions): number[] {
  const header = headerOf(script);
  return ownLines(script).flatMap((line, index) => {
    const isInHeader = index < header.length;
    const isMisplaced = /^\s*#sbatch\s*--?[a-z]/i.test(line) && !(isInHeader && DIRECTIVE.test(line));
    const isForeign = isInHeader && options['ignore-pbs'] === undefined && /^#(?:PBS|BSUB)\s/.test(line);
    return isMisplaced || isForeign ? index + 1 : [];
  });
}

/** @throws PlumpError PLUMP_USAGE if the job would do other work than under Slurm, which obeys #PBS and #BSUB lines */
export function checkForeignDirectives(script: string, options: SbatchOptions): void {
  for (const [index, line] of options['ignore-pbs'] === undefined ? ownLines(script).entries() : [])
    for (const [name, pattern] of Object.entries(FOREIGN_DIRECTIVES))
      if (!(name in options) && pattern.test(line))
        throw usage(
          `line ${index + 1} of the script: PlumpOS does not obey '${line}'; write it as '#SBATCH --${name}=…', or add --ignore-pbs`,
        );
}

function fromEnvironment(env: Io['env']): SbatchOptions {
  const table: OptionTable = SBATCH_OPTIONS;
  const entries = [...Object.keys(VARIABLES), ...REGULAR_VARIABLES].flatMap((name) => {
    const value = env[VARIABLES[name] ?? `SBATCH_${name.toUpperCase().replaceAll('-', '_')}`];
    const isFlag = table[name]?.type === 'flag';
    const isSet = value !== undefined && (isFlag ? /^(?:|yes|0*[1-9]\d*)$/i.test(value) : value !== '');
    return isSet ? [[name, isFlag ? '' : value]] : [];
  });
  return Object.fromEntries(entries) as SbatchOptions;
}

/** The directives end at the first line that is neither a comment nor blank. */
function headerOf(script: string): string[] {
  const lines = script.split('\n');
  const end = lines.findIndex((line) => !/^\s*(?:#|$)/.test(line));
  return lines.slice(0, end < 0 ? undefined : end);
}

function directivesOf(script: string): SbatchOptions[] {
  return headerOf(script).flatMap((line, index) => {
    if (!DIRECTIVE.test(line)) return [];
    try {
      const { given, words } = getopt(SBATCH_OPTIONS, wordsOf(line.slice('#SBATCH'.length)));
      if (words.length > 0) throw usage(`Invalid directive found in batch script: ${words[0]}`);
      return given;
    } catch (error) {
      throw usage(`line ${index + 1} of the script: ${messageOf(error)}`);
    }
  });
}

/** Quotes and backslashes work as in a shell, nothing is expanded, and # starts a comment. */
function wordsOf(line: string): string[] {
  const word = /\s*((?:[^\s"'\\#]|\\.|"[^"]*"|'[^']*')+)/y;
  const words: string[] = [];
  let end = 0;
  for (let match = word.exec(line); match !== null; match = word.exec(line)) {
    const quote = /^(?:-\w|--[\w-]+=)?([‘’‚“”„«»])/.exec(match[1] ?? '')?.[1];
    if (quote !== undefined) throw usage(`${quote} is a typographic quote; write " or ' in its place`);
    words.push((match[1] ?? '').replace(/\\(.)|"([^"]*)"|'([^']*)'/g, '$1$2$3'));
    end = word.lastIndex;
  }
  if (!/^\s*(?:#|$)/.test(line.slice(end))) throw usage('a quote is not closed');
  return words;
}
