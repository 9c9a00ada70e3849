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
/** The condition of a loop, as far as it is on one line. */
const CONDITION = /(?:^|[\s;&|({])(?:while|until)\s(.*?)(?=;\s*do\b|$)/g;
/** Longer lines are data, on which the patterns would be slow. */
const MAX_LINE_LENGTH = 2000;
const SHELL_SCRIPT = /^(?!#!)|^#!.*\b(?:ba|da|a|z|m?k)?sh\b/;

/** On a host, such a job could not submit, and its later stages would never run. */
export function submitsJobs(script: string): boolean {
  const lines = [...shellCalls(script).map(lineOf), ...codeLines(script)];
  return lines.some((line) => LIST_CALL.test(line) || calls(line, SUBMITTERS));
}

/** Whether a loop ends on a query. If that is refused, the script goes on before the jobs that it waits for have ended. */
export function awaitsJobs(script: string): boolean {
  if (shellCalls(script).some((call) => call.isCondition && calls(lineOf(call), QUERIES))) return true;
  return codeLines(script)
    .join('\n')
    .replaceAll(/\\\n|(?<=\||&&) *\n/g, ' ')
    .split('\n')
    .some((line) => [...line.matchAll(CONDITION)].some(([, condition = '']) => calls(condition, QUERIES)));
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
