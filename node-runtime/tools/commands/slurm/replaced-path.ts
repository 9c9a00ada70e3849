// Slurm's commands are in /usr/bin elsewhere, so job files that replace PATH expect to keep them.
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { SLURM_COMMANDS } from '../../../common/model/job/submission.ts';
import type { Variables } from '../sweeps/surroundings.ts';

const BIN = `"$${C_CONSTANTS.SLURM_BIN_VARIABLE}"`;
const COMMANDS = ['srun', ...SLURM_COMMANDS].join('|');
/** It is set if --export has dropped the caller's function `module`, which Slurm would restore through a login shell. */
export const NO_MODULE_VARIABLE = 'PLUMPOS_SLURM_NO_MODULE';
const NO_MODULE =
  'module was not found, because --export has dropped it; use --export=ALL, or start with #!/bin/bash -l';
/** Bash calls this in the process that was to run the command, so `$!` and signals work as usual. */
const HANDLER = `() { case $1 in ${COMMANDS}) exec ${BIN}/"$@";; \
module|ml) [ -z "\${${NO_MODULE_VARIABLE}-}" ] || echo '${NO_MODULE}' >>"$${C_CONSTANTS.SLURM_DIRECTORY_VARIABLE}/refused";; esac; \
printf '%s: line %s: %s: command not found\\n' "\${BASH_SOURCE[1]:-$0}" "\${BASH_LINENO[0]}" "$1" >&2; return 127; }`;
const TYPED = String.raw`((?:/[^\s:'"]*/)?(${COMMANDS}))`;
const MISSING = '(?:(?:command )?not found|No such file or directory)';
/** What dash and bash print after the script's name: a line number, perhaps a sourced file, and the command. */
const NOT_FOUND = new RegExp(String.raw`^(?:line )?\d+: (?:eval: |exec: |[^:]*/[^:]*: )?${TYPED}: ${MISSING}$`);
const LAUNCHERS = String.raw`(?:/usr)?(?:/bin/)?(?:timeout|xargs|env|nohup|nice|stdbuf|setsid|time|taskset|flock|find|make|sh)`;
/** What a program prints that was to start the command: a script that is no job file, a launcher, Python and Perl. */
const NOT_STARTED = [
  new RegExp(String.raw`^(?!\S*/job\d+:)\S+: (?:line )?\d+: (?:exec: )?${TYPED}: ${MISSING}$`),
  new RegExp(String.raw`^${LAUNCHERS}(?:\[\d+\])?: (?:[\w :]* )?['‘]?${TYPED}['’]?: ${MISSING}$`),
  new RegExp(String.raw`^FileNotFoundError: .*: '${TYPED}'$`),
  new RegExp(String.raw`^Can't exec "${TYPED}": `),
];
const ACTIONS = ['srun', 'sbatch', 'scancel'];
const QUERIES = ['squeue', 'sacct', 'scontrol'];
const MAX_LOG_BYTES = 4 * 2 ** 20;
/** The pattern would be slow on a longer line. */
const MAX_LINE_LENGTH = 1000;

/** Returns the exported function with which bash finds the commands. One of the user's own stays in place. */
export function bashFallback(env: Variables): Variables {
  const name = `BASH_FUNC_${C_CONSTANTS.SLURM_BASH_FUNCTION}%%`;
  return { [name]: env[name] ?? HANDLER };
}

interface Log {
  readonly file: string;
  /** The offset at which the job has begun to write. */
  readonly start: number;
}

interface Needs {
  /** The job asks about other jobs. Otherwise a query only reports, and the work is whole without it. */
  readonly asksAboutJobs?: boolean;
  /** --export has dropped the function `module`. */
  readonly lacksModule?: boolean;
}

/**
 * Other programs have no such function. Returns the advice if the end of a log shows that the job has missed a command.
 * @param script the path with which the script was started, which no other job has
 */
export async function missedCommand(log: Log, script: string, needs: Needs = {}): Promise<string | undefined> {
  const text = await endOf(log).catch(() => '');
  if (!/not found|No such file|Can't exec/.test(text)) return undefined;
  const ofScript = text
    .split(`${script}: `)
    .slice(1)
    .map((rest) => rest.slice(0, MAX_LINE_LENGTH).split('\n', 1)[0] ?? '');
  const lines = text.split('\n').filter((line) => line.length <= MAX_LINE_LENGTH);
  if (needs.lacksModule === true && ofScript.some((line) => /^\d+: module: not found$/.test(line))) return NO_MODULE;
  const needed = needs.asksAboutJobs === true ? [...ACTIONS, ...QUERIES] : ACTIONS;
  // The job file does not show whether another program waits with squeue.
  const match = firstMatch(ofScript, [NOT_FOUND], needed) ?? firstMatch(lines, NOT_STARTED, [...needed, 'squeue']);
  return match && `${match[1]} was not found; call it as ${match[2]}, and add :$PATH where the script replaces PATH`;
}

function firstMatch(
  lines: readonly string[],
  patterns: readonly RegExp[],
  needed: readonly string[],
): RegExpExecArray | undefined {
  for (const line of lines)
    for (const pattern of patterns) {
      const match = pattern.exec(line);
      if (match !== null && needed.includes(match[2] ?? '')) return match;
    }
  return undefined;
}

async function endOf({ file, start }: Log): Promise<string> {
  await using log = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
  const { size } = await log.stat();
  const bytes = Buffer.alloc(Math.min(size < start ? size : size - start, MAX_LOG_BYTES));
  const { bytesRead } = await log.read(bytes, 0, bytes.length, size - bytes.length);
  return bytes.toString('utf8', 0, bytesRead);
}
