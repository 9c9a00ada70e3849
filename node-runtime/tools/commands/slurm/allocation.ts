// Makes the command of an srun outside a job into one job in the foreground. native/srun/main.c calls this.
import { EXIT } from '../../../common/base/errors.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { PLUMPOS } from '../../../system/linux/process/native-program.ts';
import { agentClient } from '../../client/agent-client.ts';
import { isInsideJob } from '../../client/agent-restarts.ts';
import { checkIsText, type Variables } from '../sweeps/surroundings.ts';
import { getopt } from './getopt.ts';
import { homeName } from './home-name.ts';
import { expandHostList } from './host-list.ts';
import { noteRefusal } from './job-directory.ts';
import { runOptionsFor, unknownExclusions } from './job-members.ts';
import { readNeeds } from './job-needs.ts';
import { exportedVariables, startVariables, submissionVariables } from './job-variables.ts';
import { SBATCH_OPTIONS } from './sbatch-options.ts';
import { errorLine } from './slurm-command.ts';
import { reachStore } from './store-in-job.ts';

/** @param args options of sbatch, and then the command that starts the step. Returns only on an error. */
export async function runAllocation(args: readonly string[]): Promise<number> {
  try {
    const { command, env } = await prepare(args);
    process.execve?.(PLUMPOS, ['plumpos', 'run', ...command], env);
  } catch (error) {
    noteRefusal('srun', error);
    process.stderr.write(`${errorLine('srun', error)}\n`);
  }
  return EXIT.failed;
}

async function prepare(args: readonly string[]): Promise<{ command: string[]; env: Variables }> {
  checkIsText(args);
  const { given, words } = getopt(SBATCH_OPTIONS, args, true);
  const needs = readNeeds(given);
  if (isInsideJob()) await reachStore();
  const agent = agentClient();
  const members = await agent.nodes();
  // `plumpos run` refuses the name of a member that it does not know.
  const unknown = new Set(unknownExclusions(given, members));
  const exclude = expandHostList(given.exclude ?? '').filter((name) => !unknown.has(name));
  const runOptions = runOptionsFor(needs, { ...given, exclude: exclude.join(',') }, members);
  const { first: id, user } = await agent.takeNumbers(1);
  const submission = { host: homeName(), cwd: process.cwd(), array: undefined };
  const { [C_CONSTANTS.SLURM_DIRECTORY_VARIABLE]: _outer, ...own } = exportedVariables(process.env as Variables);
  const env = {
    ...own,
    ...submissionVariables({ name: given['job-name'] ?? '', user }, needs, given, submission),
    ...startVariables(own, needs.minutes),
    SLURM_JOB_ID: `${id}`,
    SLURM_JOBID: `${id}`,
  };
  return { command: [...runOptions, '--', ...words], env };
}
