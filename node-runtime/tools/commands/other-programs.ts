// The programs that share the bundle of the tools, but have neither their option syntax nor a place in their help.
import { readFileSync } from 'node:fs';
import { printed } from '../../common/cli/process-io.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { INTERNAL_COMMANDS, SLURM_COMMANDS } from '../../common/model/job/submission.ts';

/** Runs the program of this name, and returns its exit status. Returns undefined if there is none. */
export function runOtherProgram([name, ...args]: readonly string[]): Promise<number> | undefined {
  const slurm = SLURM_COMMANDS.find((command) => command === name);
  if (slurm !== undefined)
    return import('./slurm/run-slurm-command.ts').then((code) => code.runSlurmCommand(slurm, args));
  if (name === C_CONSTANTS.SLURM_ALLOCATION_COMMAND)
    return import('./slurm/allocation.ts').then((code) => code.runAllocation(args));
  if (name === C_CONSTANTS.RUN_DEFAULTS_COMMAND) return printRunDefaults();
  if (name === INTERNAL_COMMANDS.supervisor)
    return import('./supervisor.ts').then((code) => code.runSupervisor()).then(exit);
  if (name !== INTERNAL_COMMANDS.sweep) return undefined;
  return import('./sweeps/sweep-process.ts').then((code) => code.runSweepProcess(Number(args[0]))).then(exit);
}

async function printRunDefaults(): Promise<number> {
  const { runDefaultsOf } = await import('../../common/cli/run-defaults.ts');
  process.stdout.write(runDefaultsOf(readFileSync('/proc/self/fd/0')));
  return 0;
}

/** These processes hold a lock, so they must not linger for a timer. */
async function exit(status: number): Promise<number> {
  await printed();
  process.exit(status);
}
