// Guesses how a Slurm job file uses Slurm's commands.

const SUBMITTERS = ['sbatch', 'snakemake', 'nextflow'];
/** Keywords of the shell, and programs that run their arguments. */
const LEADERS = new Set(
  'if then else elif do while until time exec eval trap command env nohup nice timeout xargs parallel srun'.split(' '),
);
/** The beginnings of command lines that run the rest of the line, such as `conda run -n NAME`. */
const LAUNCHER =
  /^(?:(?:conda|mamba|micromamba) run(?: (?:-[np]|--name|--prefix) \S+| -\S+)*|python[\d.]* -m|(?:ba)?sh -l?c) /;
/** An option, its number, or an assignment. */
const NO_COMMAND = /^(?:-|\d|\w+=)/;
const QUERY = /^command -[vV] | (?:--?version|--help|-[Vvh])$/;
/** Python and R start a program from a list or a string. */
const LIST_CALL = new RegExp(String.raw`\(\s*(?:\[\s*)?f?["'](?:${SUBMITTERS.join('|')})["'\s]`);
/** The text that a command only prints, unless it has a command substitution. */
const PRINTED = /\b(?:echo|printf|print)\b\(?(?:[^;&|"'`$]|\$(?!\()|'[^']*'|"(?:[^"`$]|\$(?!\())*")*/g;
/** An assignment that keeps nothing of the previous value. */
const NEW_PATH = /^\s*(?:export\s+)?PATH=(?!.*(?:PATH|plumpos\/slurm|PLUMPOS_SLURM_BIN))/;
/** Longer lines are data, on which the patterns would be slow. */
const MAX_LINE_LENGTH = 2000;

/** On a host, such a job could not submit, and its later stages would never run. */
export function submitsJobs(script: string): boolean {
  return codeLines(script).some((line) => LIST_CALL.test(line) || calls(line, SUBMITTERS));
}

/**
 * Returns the number of a line that replaces PATH before a call of srun or sbatch. The script would go on without that
 * command, and could end with status 0.
 */
export function lineThatHidesSlurm(script: string): number | undefined {
  const lines = codeLines(script);
  const index = lines.findIndex((line) => NEW_PATH.test(line));
  const later = lines.slice(index + 1).join('\n');
  const isCalled = (line: string) => calls(line, ['srun', 'sbatch']);
  return index >= 0 && !/plumpos\/slurm|PLUMPOS_SLURM_BIN/.test(later) && later.split('\n').some(isCalled)
    ? index + 1
    : undefined;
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
