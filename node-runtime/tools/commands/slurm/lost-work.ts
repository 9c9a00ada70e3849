// Decides which errors of Slurm's commands keep the job around them from ending as COMPLETED.
import { PlumpError } from '../../../common/base/errors.ts';
import type { OptionTable } from '../../../common/cli/options.ts';
import type { Arguments } from './getopt.ts';
import { ownDescription } from './job-directory.ts';
import type { Definition } from './tasks.ts';

interface Call {
  readonly name: string;
  readonly args: readonly string[];
  /** Undefined if an option was invalid. */
  readonly parsed: Arguments<OptionTable> | undefined;
}

const ACTIONS = ['srun', 'sbatch', 'scancel'];
const QUERIES = ['squeue', 'sacct', 'scontrol'];

/** Returns the commands that a script names, and without which its work is incomplete. */
export function neededCommands(script: string, { awaitsJobs }: Definition): string[] {
  return [...ACTIONS, ...(awaitsJobs === true ? QUERIES : [])].filter((name) => script.includes(name));
}

/** Whether a part of the job's work is missing after the call has thrown this error. */
export function losesWork({ name, args, parsed }: Call, error: unknown): boolean {
  if (name === 'sbatch') return !(parsed === undefined ? args.includes('--test-only') : 'test-only' in parsed.given);
  // A job that asks to run again has not finished.
  if (name === 'scontrol' && args.some((arg) => arg.startsWith('requeue'))) return true;
  if (!QUERIES.includes(name)) return ACTIONS.includes(name);
  // An unknown job is an answer, on which such a loop may rightly end.
  const isUnanswered = parsed === undefined || !(error instanceof PlumpError && error.code === 'PLUMP_USAGE');
  return isUnanswered && ownDescription()?.definition.awaitsJobs === true;
}
