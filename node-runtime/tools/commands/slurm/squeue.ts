// squeue: lists the user's pending and running Slurm jobs.
import { EXIT } from '../../../common/base/errors.ts';
import { type Fields, formatLine, letterFormat, lettersOf, nameFormat, namesOf } from './field-format.ts';
import { usage } from './getopt.ts';
import { defineSlurmCommand } from './slurm-command.ts';
import { existingStore } from './store-in-job.ts';
import { idsOf, taskFilter, tasksOfIds } from './task-filter.ts';
import { meansOwnArray } from './job-directory.ts';
import { ENDED_MS, endOf, type Line, linesOf, memoryText, ownLine, spanText, timeText } from './task-lines.ts';
import { PARTITION, readTasks, STATES } from './tasks.ts';
import { ADVICE_FILE } from '../../client/store/sweep-rows.ts';
import path from 'node:path';
import { existsSync, readFileSync, rmSync } from 'node:fs';

const DEFAULT_FORMAT = '%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R';
/** By the options that choose them. */
const FORMATS = {
  long: '%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R',
  start: '%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R',
  'only-job-state': '%.18i %.2t',
};
/** The order of the lines. */
const STATE_ORDER = ['COMPLETING', 'PENDING', 'RUNNING'];

const limitText = (minutes: number | undefined, usedSeconds = 0) =>
  minutes === undefined ? 'UNLIMITED' : spanText(Math.max(0, 60 * minutes - usedSeconds), true);

const FIELDS: Fields<Line> = {
  a: ['ACCOUNT', () => '(null)', 'Account'],
  A: ['JOBID', ({ id }) => id, 'JobID'],
  B: ['EXEC_HOST', ({ host }) => host ?? 'n/a', 'BatchHost'],
  c: ['MIN_CPUS', ({ definition }) => definition.cpus, 'MinCpus'],
  C: ['CPUS', ({ definition }) => definition.cpus, 'NumCPUs'],
  D: ['NODES', () => 1, 'NumNodes'],
  e: ['END_TIME', (line) => timeText(endOf(line), 'N/A'), 'EndTime'],
  E: [
    'DEPENDENCY',
    ({ reason, definition }) => (reason.startsWith('Dependency') ? `${definition.dependency?.text}` : '(null)'),
    'Dependency',
  ],
  F: ['ARRAY_JOB_ID', ({ number }) => number, 'ArrayJobID'],
  i: ['JOBID', ({ shownId }) => shownId, 'JobArrayID'],
  j: ['NAME', ({ definition }) => definition.name, 'Name'],
  K: ['ARRAY_TASK_ID', ({ shownIndex }) => shownIndex, 'ArrayTaskID'],
  l: ['TIME_LIMIT', ({ definition }) => limitText(definition.minutes), 'TimeLimit'],
  L: ['TIME_LEFT', ({ definition, seconds }) => limitText(definition.minutes, seconds), 'TimeLeft'],
  m: ['MIN_MEMORY', ({ definition }) => memoryText(definition.memoryMB), 'MinMemory'],
  M: ['TIME', ({ seconds }) => spanText(seconds, true), 'TimeUsed'],
  N: ['NODELIST', ({ host }) => host ?? '', 'NodeList'],
  o: ['COMMAND', ({ definition }) => definition.command || '(null)', 'Command'],
  P: ['PARTITION', () => PARTITION, 'Partition'],
  q: ['QOS', () => 'normal', 'QOS'],
  r: ['REASON', ({ reason }) => reason, 'Reason'],
  R: ['NODELIST(REASON)', ({ reason, host }) => (reason === 'None' ? (host ?? '') : `(${reason})`), 'ReasonList'],
  S: ['START_TIME', ({ started, definition }) => timeText(started ?? definition.begin ?? null, 'N/A'), 'StartTime'],
  t: ['ST', ({ state }) => STATES[state], 'StateCompact'],
  T: ['STATE', ({ state }) => state, 'State'],
  u: ['USER', ({ definition }) => definition.user, 'UserName'],
  U: ['UID', () => process.getuid?.() ?? 0, 'UserID'],
  V: ['SUBMIT_TIME', ({ submitted }) => timeText(submitted, 'N/A'), 'SubmitTime'],
  Y: ['SCHEDNODES', () => '(null)', 'SchedNodes'],
  exitCode: ['EXIT_CODE', ({ status, signal }) => 256 * (status ?? 0) + (signal ?? 0), 'exit_code'],
  tasks: ['TASKS', ({ definition }) => definition.tasks ?? 1, 'NumTasks'],
  Z: ['WORK_DIR', ({ definition }) => definition.directory, 'WorkDir'],
};

export const squeue = defineSlurmCommand({
  words: '',
  options: {
    jobs: { type: 'string', short: 'j', value: 'ID,…', help: 'show only these jobs' },
    name: { type: 'string', short: 'n', value: 'NAME,…', help: 'show only jobs with these names' },
    states: {
      type: 'string',
      short: 't',
      value: 'STATE,…|all',
      help: 'show these states, also of recently ended jobs',
    },
    user: { type: 'string', short: 'u', value: 'USER,…', help: 'you see only your own jobs in any case' },
    me: { type: 'flag', help: 'the same' },
    array: { type: 'flag', short: 'r', help: 'show each pending job of an array on its own line' },
    format: { type: 'string', short: 'o', value: 'FORMAT', help: `the fields: ${lettersOf(FIELDS)}` },
    long: { type: 'flag', short: 'l', help: 'also show the time limit' },
    noheader: { type: 'flag', short: 'h', help: 'print no headings' },
    all: { type: 'flag', short: 'a', help: 'ignored' },
    partition: { type: 'string', short: 'p', help: 'ignored' },
    account: { type: 'string', short: 'A', help: 'ignored' },
    clusters: { type: 'string', short: 'M', help: 'ignored' },
    Format: { type: 'string', short: 'O', value: 'NAME[:SIZE],…', help: `the fields by name: ${namesOf(FIELDS)}` },
    start: { type: 'flag', help: 'show the pending jobs, with the time of their --begin' },
    'only-job-state': { type: 'flag', help: 'show only the id and the state' },
  },
  async run({ given, words }, io, typed) {
    if (words.length > 0) throw usage(`Unrecognized option: ${words[0]}`);
    const [, chosen] = Object.entries(FORMATS).find(([option]) => option in given) ?? [];
    const letters = given.format ?? chosen ?? (io.env['SQUEUE_FORMAT'] || DEFAULT_FORMAT);
    const format = given.Format === undefined ? letterFormat(FIELDS, letters) : nameFormat(FIELDS, given.Format);
    const isWanted = taskFilter({ ...given, states: given.states ?? (given.start === undefined ? 'PD,R,CG' : 'PD') });
    const own = meansOwnArray('squeue', given.jobs, typed) ? undefined : ownLine(given.jobs, io.env);
    // Away from home, a job still knows itself.
    using store = await existingStore().catch((error: unknown) => {
      if (own === undefined) throw error;
      return undefined;
    });
    const [ids, since] = [idsOf(given.jobs === undefined ? [] : [given.jobs]), Date.now() - ENDED_MS];
    const stored = ids.length > 0 ? tasksOfIds(store, ids) : readTasks(store, 'ended IS NULL OR ended > ?', since);
    const all = store === undefined && own !== undefined ? [own] : stored;
    const known = all.filter(({ ended }) => ended === null || ended > since);
    if (ids.length === 1 && known.length === 0) throw usage('Invalid job id specified');
    const lines = await linesOf(store, known.filter(isWanted), given.array === undefined);
    const sorted = lines.toSorted((a, b) => STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state));
    io.out(
      [...(given.noheader === undefined ? [undefined] : []), ...sorted]
        .map((line) => formatLine(format, line))
        .join(''),
    );
    if (store !== undefined && io.interactive) printAdviceOnce(path.join(store.directory, ADVICE_FILE), io.err);
    return EXIT.done;
  },
});

function printAdviceOnce(file: string, print: (line: string) => void): void {
  if (!existsSync(file)) return;
  for (const line of readFileSync(file, 'utf8').trimEnd().split('\n')) print(`plumpos: ${line}`);
  rmSync(file, { force: true });
}
