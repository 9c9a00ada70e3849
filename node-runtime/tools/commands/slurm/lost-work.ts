// Decides which errors of Slurm's commands keep the job around them from ending as COMPLETED.
import type { OptionTable } from '../../../common/cli/options.ts';
import type { Arguments } from './getopt.ts';

/** Returns the commands that a script names, and without which its work is incomplete. */
export function neededCommands(script: string): string[] {
  return ['srun', 'sbatch', 'scancel'].filter((name) => script.includes(name));
}

/**
 * Whether a part of the job's work is missing after this command has thrown an error.
 * @param parsed is undefined if an option was invalid
 */
export function losesWork(name: string, args: readonly string[], parsed: Arguments<OptionTable> | undefined): boolean {
  if (name === 'sbatch') return !(parsed === undefined ? args.includes('--test-only') : 'test-only' in parsed.given);
  // A job that asks to run again has not finished.
  if (name === 'scontrol') return args.some((arg) => arg.startsWith('requeue'));
  return name === 'scancel';
}
