// scontrol: shows jobs, lists of host names, and the settings that workflow tools ask for.
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { MAX_ARRAY_JOBS } from '../../../common/model/job/submission.ts';
import { filePath } from './file-pattern.ts';
import { usage } from './getopt.ts';
import { expandHostList } from './host-list.ts';
import { meansOwnArray } from './job-directory.ts';
import { defineSlurmCommand } from './slurm-command.ts';
import { existingStore } from './store-in-job.ts';
import { idsOf, tasksOfIds } from './task-filter.ts';
import { ENDED_MS, endOf, type Line, linesOf, memoryText, ownLine, spanText, timeText } from './task-lines.ts';
import { PARTITION, readTasks } from './tasks.ts';
import { steerTasks, TASK_ACTIONS } from './steer-tasks.ts';

const CONFIG = {
  ClusterName: PARTITION,
  KillWait: '30 sec',
  MaxArraySize: MAX_ARRAY_JOBS + 1,
  MinJobAge: `${ENDED_MS / 1000} sec`,
  MpiDefault: '(null)',
  SLURM_VERSION: C_CONSTANTS.SLURM_VERSION,
};

export const scontrol = defineSlurmCommand({
  words: 'show job [ID] | show hostnames [LIST] | show config | hold ID… | release ID… | requeue ID…',
  options: {
    oneliner: { type: 'flag', short: 'o', help: 'print each job on one line' },
    details: { type: 'flag', short: 'd', help: 'ignored' },
    all: { type: 'flag', short: 'a', help: 'ignored' },
    clusters: { type: 'string', short: 'M', help: 'ignored' },
  },
  async run({ given, words: [verb = '', ...words] }, io, typed) {
    const [entity = '', value] = words.length === 1 ? (words[0] ?? '').split('=') : words;
    const shows = (name: string, minLength: number) =>
      verb.toLowerCase() === 'show' && entity.length >= minLength && name.startsWith(entity.toLowerCase());
    const action = TASK_ACTIONS.find((name) => name === verb.toLowerCase());
    if (action !== undefined) await steerTasks(action, words);
    else if (shows('jobs', 1) || shows('jobid', 4)) {
      const separator = given.oneliner === undefined ? '\n   ' : ' ';
      const texts = (await findJobs(value, typed, io)).map((line) => describe(line).join(separator));
      io.out(`${texts.join(given.oneliner === undefined ? '\n\n' : '\n') || 'No jobs in the system'}\n`);
    } else if (shows('hostnames', 5)) io.out(linesText(hostNames(value ?? io.env['SLURM_JOB_NODELIST'])));
    else if (shows('config', 3))
      io.out(linesText(Object.entries(CONFIG).map(([name, text]) => `${name.padEnd(23)} = ${text}`)));
    else throw refusal(verb, entity);
    return EXIT.done;
  },
});

function refusal(verb: string, entity: string): Error {
  const known = "'show job', 'show hostnames', 'show config', 'hold', 'release' and 'requeue'";
  return usage(`'${verb} ${entity}' is refused: PlumpOS has only ${known}`);
}

function linesText(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}

function hostNames(list: string | undefined): string[] {
  if (!list) throw usage('host list is empty');
  return expandHostList(list);
}

async function findJobs(id: string | undefined, typed: readonly string[], { env }: Io): Promise<Line[]> {
  // A job needs no store to ask about itself, so this works on any host and does not keep it at home.
  const own = meansOwnArray('scontrol', id, typed) ? undefined : ownLine(id, env);
  if (own !== undefined) return [own];
  using store = await existingStore();
  const since = Date.now() - ENDED_MS;
  const tasks =
    id === undefined ? readTasks(store, 'ended IS NULL OR ended > ?', since) : tasksOfIds(store, idsOf([id]));
  if (id !== undefined && tasks.length === 0) throw usage('Invalid job id specified');
  return await linesOf(store, tasks, true);
}

function describe(line: Line): string[] {
  const { id, number, arrayIndex, shownIndex, state, reason, status, signal, seconds, host, definition } = line;
  const { name, user, cpus, tasks = 1, memoryMB, minutes, dependency, files } = definition;
  const array = arrayIndex === null ? '' : ` ArrayJobId=${number} ArrayTaskId=${shownIndex}`;
  const file = (pattern: string | undefined) => (pattern === undefined ? '(null)' : filePath(pattern, line));
  const awaited = reason.startsWith('Dependency') ? dependency?.text : '(null)';
  return [
    `JobId=${id}${array} JobName=${name}`,
    `UserId=${user}(${process.getuid?.()})`,
    `JobState=${state} Reason=${reason.replaceAll(' ', '_')} Dependency=${awaited}`,
    `Requeue=${Number(definition.requeues)} Restarts=${line.restarts} BatchFlag=1 ExitCode=${status ?? 0}:${signal ?? 0}`,
    `RunTime=${spanText(seconds)} TimeLimit=${minutes === undefined ? 'UNLIMITED' : spanText(60 * minutes)} TimeMin=N/A`,
    `SubmitTime=${timeText(line.submitted, '')} EligibleTime=${timeText(definition.begin ?? line.submitted, '')}`,
    `StartTime=${timeText(line.started, 'Unknown')} EndTime=${timeText(endOf(line), 'Unknown')} Deadline=N/A`,
    `Partition=${PARTITION}`,
    `NodeList=${host ?? ''}`,
    `BatchHost=${host ?? ''}`,
    `NumNodes=1 NumCPUs=${cpus} NumTasks=${tasks} CPUs/Task=${Math.max(1, Math.floor(cpus / tasks))}`,
    `MinCPUsNode=${cpus} MinMemoryNode=${memoryText(memoryMB)}`,
    `Command=${definition.command || '(null)'}`,
    `WorkDir=${definition.directory}`,
    `StdErr=${file(files?.error)}`,
    `StdIn=${file(files?.input)}`,
    `StdOut=${file(files?.output)}`,
  ].map((text) => withoutControls(text, '?'));
}
