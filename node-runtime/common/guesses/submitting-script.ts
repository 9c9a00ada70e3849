// Guesses how a Slurm job file uses Slurm's commands. It reads the calls of a shell script. Patterns also search each
// line, which covers other languages, here-documents, commands in variables and files that do not parse.
import { type Call, callsIn } from '../shell/syntax-tree.ts';

const SUBMITTERS = ['sbatch', 'snakemake', 'nextflow'];
const QUERIES = ['squeue', 'sacct', 'scontrol'];
/** Keywords of the shell, and programs that run their arguments. */
const LEADERS = new Set(
  'if then else elif do while until time exec eval trap command env nohup nice timeout xargs parallel srun'.split(' '),
);
/** The beginnings of command lines that run the rest of the line, such as `conda run -n NAME`. */
const LAUNCHER =
  /^(?:(?:conda|mamba|micromamba) run(?: (?:-[np]|--name|--prefix) \S+| -\S+)*|python[\d.]* -m|(?:ba)?sh -l?c) /;
/** An option, its number, or an assignment. */
const NO_COMMAND = /^(?:-|\d|\w+=)/;
/** A call that only asks about the program. The -h of squeue omits the headings. */
const QUERY = /^command -[vV] | (?:--?version|--help|-[Vv]|(?<!squeue.*)-h)$/;
/** Python and R start a program from a list or a string. */
const LIST_CALL = new RegExp(String.raw`\(\s*(?:\[\s*)?f?["'](?:${SUBMITTERS.join('|')})["'\s]`);
/** The text that a command only prints, unless it has a command substitution. */
const PRINTED = /\b(?:echo|printf|print)\b\(?(?:[^;&|"'`$]|\$(?!\()|'[^']*'|"(?:[^"`$]|\$(?!\())*")*/g;
/** The job's whole id, and not a part of another job's id or name. */
const OWN_ID = /(?<![_}])\$\{?SLURM_(?:JOB_?ID|ARRAY_JOB_ID[}"]*_"?\$\{?SLURM_ARRAY_TASK_ID)/;
/** A query that is only about the job itself or about names, and so needs no answer from home. */
const OWN_QUERY = new RegExp(
  String.raw`\b(?:${QUERIES.join('|')})\b[^;&|]*?${OWN_ID.source}|\bscontrol\s+(?:-\w+\s+)?(?:update|show\s+(?:host|conf|node|part))`,
  'g',
);
/** The fields for which a job asks about itself, and which nobody needs to count jobs. */
const OWN_FIELD = /%[-.\d]*[elLM]|time|elapsed|rss/i;
/** An assignment of PATH that is a command of its own. An indented one may belong to a branch or a subshell. */
const PATH_ASSIGNMENT = /^(?:export\s+(?:\S+\s+)*?)?PATH=((?:"[^"]*"|'[^']*'|[^\s;"'])*)(?:\s+\w+=\S*)*\s*$/;
/** A search for the command whose result is used, so that the script has a way to do without it. */
const LOOKUP = /^(?!\s*(?:command -v|which|type)[\w ]*$).*\b(?:command -v|which|type) (?:srun|sbatch)\b/m;
/** What stands before the command of a branch, a loop or a function. */
const BRANCH_START = /^\s*(?:(?:then|else|do|\{|(?:case \S+ in )?[^\s(]+\)|\w+\(\))\s+)*/;
const SOURCED = /^(?:\.|source)\s+(\S+)/;
/** `2>&1` counts only after another redirection, because stderr otherwise stays in the log. */
const ERROR_REDIRECTION = /\b2>(?!&1)|&>|>&\s*[^\s\d]|>.*\b2>&1|2>&1\s*\||\|&|\$\(.*2>&1/;
const ACTIONS = ['srun', 'sbatch'];
/** These search PATH themselves, so the function with which bash finds Slurm's commands does not help. */
const SEARCHES_PATH = /(?:^|[\s(`])(?:exec|env|nohup|nice|timeout|xargs|sh -c)\s.*/;
const HERE_DOCUMENT = /(?<!<)<<-?[ \t]*["'\\]?([A-Za-z_]\w*)/;
/** Longer lines are data, on which the patterns would be slow. */
const MAX_LINE_LENGTH = 2000;
const SHELL_SCRIPT = /^(?!#!)|^#!.*\b(?:ba|da|a|z|m?k)?sh\b/;

/** On a host, such a job could not submit, and its later stages would never run. */
export function submitsJobs(script: string): boolean {
  const lines = [...shellCalls(script).map(lineOf), ...codeLines(script)];
  return lines.some((line) => LIST_CALL.test(line) || calls(line, SUBMITTERS));
}

/** On a host, such a job would get no answer, and so would not wait for the other jobs. */
export function queriesJobs(script: string): boolean {
  const others = shellCalls(script).filter(({ args }) => !args.some(({ text }) => OWN_ID.test(text)));
  const lines = [...others.map(lineOf), ...codeLines(script.replaceAll('\\\n', ' '))];
  return lines.some((line) => calls(line.replace(OWN_QUERY, 'true '), QUERIES));
}

/**
 * The id of an array's first task is also the array's. Returns whether a query with that id may mean the array, so that
 * a line about the task alone would end a wait too early.
 */
export function asksAboutArray(script: string, command: string, args: readonly string[]): boolean {
  const lines = codeLines(script.replaceAll('\\\n', ' ').replaceAll(/["']/g, ''));
  const options = args.flatMap((arg) => (/^-|%/.test(arg) ? arg.replace(/(?<=^-\w*j|^--jobs?=)\d.*/, '') : []));
  const fitting = lines
    .flatMap((line) => line.split(/;|&&|\|\|| \| /))
    .filter((part) => part.includes(command) && options.every((option) => part.includes(option)));
  if (fitting.some((part) => /SLURM_ARRAY_JOB_ID\b(?!\}?_)/.test(part))) return true;
  if (fitting.some((part) => /SLURM_JOB_?ID/.test(part))) return false;
  // The call is in another file. Libraries read their job's settings with scontrol.
  return (
    command !== 'scontrol' && (args.some((arg) => /^(?:-h?r|--array$)/.test(arg)) || !OWN_FIELD.test(args.join(' ')))
  );
}

export interface JobFileContext {
  /** The job's stderr is /dev/null. */
  readonly discardsErrors: boolean;
  /** Returns the text of the file that a word names, if that is known. */
  readonly read: (word: string) => string | undefined;
}

const OPEN_SUBSTITUTION = /\$\([^)]*$|^[^`]*`[^`]*$/;

/**
 * Returns the number of a line that replaces PATH, if a later one would then miss a command of Slurm. The script would go
 * on without that work. Branches, sourced files, scancel and queries count only if the log may lack the error.
 */
export function hidingLine(script: string, context?: JobFileContext): number | undefined {
  if (!SHELL_SCRIPT.test(script) || LOOKUP.test(script)) return undefined;
  const isBash = /^#!.*\bbash\b/.test(script);
  const lines = codeLines(ownLines(script).join('\n'));
  const search = (names: readonly string[], replaces: (part: string, at: number) => boolean | undefined) => {
    const bare = new RegExp(String.raw`(?<![\w/.-])(?:${names.join('|')})(?![\w.-])`);
    const needsPath = (part: string) =>
      calls(part, names) && bare.test(isBash ? (SEARCHES_PATH.exec(part)?.[0] ?? '') : part);
    let replacing: number | undefined;
    for (const [index, line] of lines.entries())
      for (const [at, part] of line.split(/[;&|]/).entries()) {
        const isReplaced = replaces(part, at);
        if (isReplaced !== undefined) replacing = isReplaced ? index + 1 : undefined;
        if (replacing !== undefined && needsPath(part)) return replacing;
      }
    return undefined;
  };
  const certain = search(ACTIONS, (part, at) => (at === 0 ? replacesPath(part) : undefined));
  const hidesErrors = context?.discardsErrors === true || lines.some((line) => ERROR_REDIRECTION.test(line));
  if (certain !== undefined || !hidesErrors) return certain;
  return search([...ACTIONS, 'scancel', ...(queriesJobs(script) ? QUERIES : [])], (part) => {
    const command = part.replace(BRANCH_START, '');
    const word = SOURCED.exec(command)?.[1];
    return word === undefined ? replacesPath(command) : fileReplacesPath(word, context, new Set()) || undefined;
  });
}

/** Returns false if the command may bring Slurm's commands back, and undefined if it changes nothing about them. */
function replacesPath(command: string): boolean | undefined {
  const value = PATH_ASSIGNMENT.exec(command)?.[1];
  // A substitution that a pipe has cut off usually filters the earlier value.
  if (value === undefined || OPEN_SUBSTITUTION.test(command)) return undefined;
  if (/slurm/i.test(value)) return false;
  // A variable that is a whole element may hold the earlier value.
  return /\$\{?PATH\b/.test(value) ? undefined : !/\$[^:/]*PATH(?!\w*\}?\/)|(?:^|:)"?\$[{\w}]+"?(?::|$)/i.test(value);
}

/** A file that cannot be read may restore PATH, as one in /etc/profile.d does. Returns false for it. */
function fileReplacesPath(word: string, context: JobFileContext | undefined, seen: Set<string>): boolean | undefined {
  if (seen.has(word)) return undefined;
  seen.add(word);
  const text = context?.read(word);
  if (text === undefined) return false;
  let isReplaced: boolean | undefined;
  for (const part of codeLines(ownLines(text).join('\n')).flatMap((line) => line.split(/[;&|]/))) {
    const command = part.replace(BRANCH_START, '');
    const inner = SOURCED.exec(command)?.[1];
    isReplaced = (inner === undefined ? replacesPath(command) : fileReplacesPath(inner, context, seen)) ?? isReplaced;
  }
  return isReplaced;
}

/** Returns the lines of a script. Those of here-documents are blank, because they often make up another job file. */
export function ownLines(script: string): string[] {
  let end: string | undefined;
  return script.split('\n').map((line) => {
    const isOwn = end === undefined;
    if (isOwn) end = /^\s*#|\(\(.*<</.test(line) ? undefined : HERE_DOCUMENT.exec(line)?.[1];
    else if (line.trim() === end) end = undefined;
    return isOwn ? line : '';
  });
}

function shellCalls(script: string): Call[] {
  return (SHELL_SCRIPT.test(script) ? callsIn(script) : undefined) ?? [];
}

/** Writes a call as one line in which each word stays one word. */
function lineOf({ name, args }: Call): string {
  const words = [name, ...args].map(({ value }) => value.replaceAll(/[^\w./=-]/g, '_'));
  return words.join(' ').slice(0, MAX_LINE_LENGTH);
}

function codeLines(script: string): string[] {
  return script
    .split('\n')
    .map((line) => (line.length > MAX_LINE_LENGTH ? '' : line.replace(PRINTED, 'true ').replace(/(?:^|\s)#.*/, '')));
}

function calls(line: string, names: readonly string[]): boolean {
  return line.split(/[;&|(){}`!<>]/).some((part) => {
    let command = part.replaceAll(/["']/g, '').trim().replaceAll(/\s+/g, ' ');
    while (command !== '' && !QUERY.test(command)) {
      const [word = ''] = command.split(' ', 1);
      if (!NO_COMMAND.test(word) && names.includes(word.replace(/.*\//, ''))) return true;
      const skipped =
        LAUNCHER.exec(command)?.[0] ?? (LEADERS.has(word) || NO_COMMAND.test(word) ? `${word} ` : command);
      command = command.slice(skipped.length);
    }
    return false;
  });
}
