// Slurm's commands are in /usr/bin elsewhere, so job files that replace PATH expect to keep them.
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { SLURM_COMMANDS } from '../../../common/model/job/submission.ts';
import type { Variables } from '../sweeps/surroundings.ts';

const BIN = `"$${C_CONSTANTS.SLURM_BIN_VARIABLE}"`;
/** Bash calls this in the process that was to run the command, so `$!` and signals work as usual. */
const HANDLER = `() { case $1 in ${['srun', ...SLURM_COMMANDS].join('|')}) exec ${BIN}/"$@";; esac; \
printf '%s: line %s: %s: command not found\\n' "\${BASH_SOURCE[1]:-$0}" "\${BASH_LINENO[0]}" "$1" >&2; return 127; }`;
/** What dash and bash print after the script's name: a line number, perhaps a sourced file, and the command. */
const NOT_FOUND =
  /^(?:line )?\d+: (?:eval: |[^:]*\/[^:]*: )?((?:[^:]*\/)?(\w+)): (?:(?:command )?not found|No such file or directory)$/;
const MAX_LOG_BYTES = 4 * 2 ** 20;
/** The pattern would be slow on a longer line. */
const MAX_LINE_LENGTH = 1000;

/** Returns the exported function with which bash finds the commands. One of the user's own stays in place. */
export function bashFallback(env: Variables): Variables {
  const name = `BASH_FUNC_${C_CONSTANTS.SLURM_BASH_FUNCTION}%%`;
  return { [name]: env[name] ?? HANDLER };
}

/**
 * Other shells have no such function. Returns the advice if the end of a log shows that the script has missed a command.
 * @param script the path with which the script was started, which no other job has
 */
export async function missedCommand(
  log: string,
  script: string,
  names: readonly string[],
): Promise<string | undefined> {
  const text = names.length === 0 ? '' : await endOf(log).catch(() => '');
  for (const rest of text.split(`${script}: `).slice(1)) {
    const [, typed, name = ''] = NOT_FOUND.exec(rest.slice(0, MAX_LINE_LENGTH).split('\n', 1)[0] ?? '') ?? [];
    if (names.includes(name))
      return `${typed} was not found; call it as ${name}, and add :$PATH where the script replaces PATH`;
  }
  return undefined;
}

async function endOf(log: string): Promise<string> {
  await using file = await open(log, constants.O_RDONLY | constants.O_NONBLOCK);
  const { size } = await file.stat();
  const bytes = Buffer.alloc(Math.min(size, MAX_LOG_BYTES));
  const { bytesRead } = await file.read(bytes, 0, bytes.length, size - bytes.length);
  return bytes.toString('utf8', 0, bytesRead);
}
