// Decides which errors of Slurm's commands keep the job around them from ending as COMPLETED.
import { PlumpError } from '../../../common/base/errors.ts';
import type { OptionTable } from '../../../common/cli/options.ts';
import type { Arguments } from './getopt.ts';
import { isOwnId, meansOwnArray, ownDescription } from './job-directory.ts';

interface Call {
  readonly name: string;
  readonly args: readonly string[];
  /** Undefined if an option was invalid. */
  readonly parsed: Arguments<OptionTable> | undefined;
}

/** Whether a part of the job's work is missing after the call has thrown this error. */
export function losesWork({ name, args, parsed }: Call, error: unknown): boolean {
  if (name === 'sbatch') return !(parsed === undefined ? args.includes('--test-only') : 'test-only' in parsed.given);
  if (name === 'scancel' || name === 'sinfo') return name === 'scancel';
  // A job that asks to run again has not finished.
  if (name === 'scontrol' && args.some((arg) => arg.startsWith('requeue'))) return true;
  // An unknown job is an answer, on which a loop may rightly end. What scontrol lacks tells nothing about jobs.
  const isUsage = parsed !== undefined && error instanceof PlumpError && error.code === 'PLUMP_USAGE';
  if (isUsage && (name === 'scontrol' || error.message.startsWith('Invalid job id'))) return false;
  return !namesOnlyOwnJob(name, args);
}

/** A job cannot wait for itself, so such a query only reports, as a last `sacct -j $SLURM_JOB_ID` does. */
function namesOnlyOwnJob(name: string, args: readonly string[]): boolean {
  const own = ownDescription();
  const ids = args
    .flatMap((arg) => arg.split(/^-\w*j|[=,]/))
    .flatMap((word) => /^\d[\d_]*(?=$|\.|\[)/.exec(word) ?? []);
  return own !== undefined && ids.length > 0 && ids.every((id) => isOwnId(own, id) && !meansOwnArray(name, id, args));
}
