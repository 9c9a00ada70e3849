// scancel: cancels or signals the user's Slurm jobs.
import os from 'node:os';
import { EXIT } from '../../../common/base/errors.ts';
import { ownJobs } from '../../client/agent-client.ts';
import { isInsideJob } from '../../client/agent-restarts.ts';
import { signalNumber } from '../jobs/signal-word.ts';
import { listOf, usage } from './getopt.ts';
import { directoriesOf, signalSteps } from './job-directory.ts';
import { defineSlurmCommand, errorLine } from './slurm-command.ts';
import { existingStore } from './store-in-job.ts';
import { idsOf, taskFilter, tasksOfId, tasksOfIds } from './task-filter.ts';
import { cancelTasks, readTasks, type Task } from './tasks.ts';

const { SIGKILL } = os.constants.signals;

export const scancel = defineSlurmCommand({
  words: '[ID…]',
  options: {
    name: { type: 'string', short: 'n', value: 'NAME', help: 'only jobs with this name' },
    jobname: { type: 'string', value: 'NAME', help: 'the same' },
    state: { type: 'string', short: 't', value: 'PENDING|RUNNING', help: 'only jobs in this state' },
    user: { type: 'string', short: 'u', value: 'USER', help: 'all jobs of this user, who must be you' },
    me: { type: 'flag', help: 'all your jobs' },
    signal: { type: 'string', short: 's', value: 'SIGNAL', help: 'send this signal to the steps instead' },
    batch: { type: 'flag', short: 'b', help: 'signal the script' },
    full: { type: 'flag', short: 'f', help: 'signal the script, its children and its steps' },
    quiet: { type: 'flag', short: 'Q', help: 'do not report unknown jobs' },
    clusters: { type: 'string', short: 'M', help: 'ignored' },
  },
  async run({ given, words }, io) {
    const filters = { user: given.user, name: given.name ?? given.jobname, states: given.state };
    const ids = idsOf(words);
    const emptiness = emptinessOf(words, filters, given.me !== undefined);
    // Slurm cancels nothing either, so this is no refusal. Scripts clean up so when none of their jobs is left.
    if (emptiness !== undefined) {
      io.err(errorLine('scancel', emptiness));
      return EXIT.failed;
    }
    const signal = given.signal === undefined ? SIGKILL : signalNumber(given.signal);
    if (signal === undefined) throw usage(`Unknown job signal: ${given.signal}`);
    if (ids.some((id) => /\.\d+$/.test(id)))
      throw usage('a single step cannot be cancelled or signalled; name its job');
    const isWanted = taskFilter(filters);
    using store = await existingStore();
    const unknown = given.quiet === undefined ? ids.filter((id) => tasksOfId(store, id).length === 0) : [];
    const tasks = (ids.length > 0 ? tasksOfIds(store, ids) : readTasks(store, 'ended IS NULL')).filter(isWanted);
    if (signal === SIGKILL) await store?.submit(() => cancelTasks(store, tasks));
    else if ((given.batch ?? given.full) !== undefined) await signalTasks(tasks, signal, given.full !== undefined);
    else
      for (const directory of tasks.flatMap(({ id, state }) => (state === 'RUNNING' ? directoriesOf(id) : [])))
        signalSteps(directory, signal);
    for (const id of unknown) io.err(`scancel: error: Kill job error on job id ${id}: Invalid job id specified`);
    return unknown.length === 0 ? EXIT.done : EXIT.failed;
  },
});

/** An empty value usually comes from an unset variable, and must not widen the selection. */
function emptinessOf(
  words: readonly string[],
  filters: Readonly<Record<string, string | undefined>>,
  hasMe: boolean,
): string | undefined {
  if (words.some((word) => idsOf([word]).length === 0)) return 'Invalid job id: it is empty';
  const empty = Object.entries(filters).find(([name, list]) => name !== 'user' && listOf(list)?.length === 0);
  if (empty !== undefined) return `the list of ${empty[0] === 'name' ? 'names' : 'states'} is empty`;
  const selects = words.length > 0 || hasMe || Object.values(filters).some(Boolean);
  return selects ? undefined : 'No job identification provided';
}

/** The agent's list tells which PIDs still belong to jobs. A deputy passes a signal to its group on to the job's group. */
async function signalTasks(tasks: readonly Task[], signal: number, toGroup: boolean): Promise<void> {
  if (isInsideJob() && tasks.some(({ id, state }) => state === 'RUNNING' && `${id}` !== process.env['SLURM_JOB_ID']))
    throw usage("a job cannot signal another job's script");
  const live = new Set((await ownJobs()).map(({ pid }) => pid));
  for (const { state, pid } of tasks)
    if (state === 'RUNNING' && pid !== null && live.has(pid)) process.kill(toGroup ? -pid : pid, signal);
}
