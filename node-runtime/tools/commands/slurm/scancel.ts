// scancel: cancels or signals the user's Slurm jobs.
import os from 'node:os';
import { EXIT } from '../../../common/base/errors.ts';
import { agentClient } from '../../client/agent-client.ts';
import { Store } from '../../client/store/store.ts';
import { signalNumber } from '../jobs/signal-word.ts';
import { listOf, usage } from './getopt.ts';
import { defineSlurmCommand } from './slurm-command.ts';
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
    signal: { type: 'string', short: 's', value: 'SIGNAL', help: 'send this signal instead, with --batch or --full' },
    batch: { type: 'flag', short: 'b', help: 'signal the script' },
    full: { type: 'flag', short: 'f', help: 'signal the script and its children' },
    quiet: { type: 'flag', short: 'Q', help: 'do not report unknown jobs' },
    clusters: { type: 'string', short: 'M', help: 'ignored' },
  },
  async run({ given, words }, io) {
    const filters = { user: given.user, name: given.name ?? given.jobname, states: given.state };
    const ids = idsOf(words);
    // An empty value usually comes from an unset variable, and must not widen the selection.
    if (words.some((word) => idsOf([word]).length === 0)) throw usage('Invalid job id: it is empty');
    const empty = Object.entries(filters).find(([name, list]) => name !== 'user' && listOf(list)?.length === 0);
    if (empty !== undefined) throw usage(`the list of ${empty[0] === 'name' ? 'names' : 'states'} is empty`);
    if (ids.length === 0 && given.me === undefined && !Object.values(filters).some(Boolean))
      throw usage('No job identification provided');
    const signal = given.signal === undefined ? SIGKILL : signalNumber(given.signal);
    if (signal === undefined) throw usage(`Unknown job signal: ${given.signal}`);
    if (signal !== SIGKILL && (given.batch ?? given.full) === undefined)
      throw usage('a job has no steps to signal; add --batch or --full');
    const isWanted = taskFilter(filters);
    using store = Store.existing();
    const unknown = given.quiet === undefined ? ids.filter((id) => tasksOfId(store, id).length === 0) : [];
    const tasks = (ids.length > 0 ? tasksOfIds(store, ids) : readTasks(store, 'ended IS NULL')).filter(isWanted);
    if (signal !== SIGKILL) await signalTasks(tasks, signal, given.full !== undefined);
    else await store?.submit(() => cancelTasks(store, tasks));
    for (const id of unknown) io.err(`scancel: error: Kill job error on job id ${id}: Invalid job id specified`);
    return unknown.length === 0 ? EXIT.done : EXIT.failed;
  },
});

/** The agent's list tells which PIDs still belong to jobs. A deputy passes a signal to its group on to the job's group. */
async function signalTasks(tasks: readonly Task[], signal: number, toGroup: boolean): Promise<void> {
  const live = new Set((await agentClient().jobs.list()).map(({ pid }) => pid));
  for (const { state, pid } of tasks)
    if (state === 'RUNNING' && pid !== null && live.has(pid)) process.kill(toGroup ? -pid : pid, signal);
}
