// squeue: lists the user's pending and running Slurm jobs.
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT } from '../../../common/base/errors.ts';
import { Store } from '../../client/store/store.ts';
import { usage } from './getopt.ts';
import { defineSlurmCommand } from './slurm-command.ts';
import { idsOf, taskFilter, tasksOfIds } from './task-filter.ts';
import { type Line, linesOf, memoryText, spanText, timeText } from './task-lines.ts';
import { PARTITION, readTasks, STATES } from './tasks.ts';

const DEFAULT_FORMAT = '%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R';
const LONG_FORMAT = '%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R';
/** A job that has ended stays listed for this long, which is Slurm's default MinJobAge. */
const ENDED_MS = 300_000;
/** The order of the lines. */
const STATE_ORDER = ['COMPLETING', 'PENDING', 'RUNNING'];

const limitText = (minutes: number | undefined, usedSeconds = 0) =>
  minutes === undefined ? 'UNLIMITED' : spanText(Math.max(0, 60 * minutes - usedSeconds), true);

/** By their letters: the heading and the value. */
const FIELDS: Readonly<Record<string, readonly [heading: string, value: (line: Line) => string | number]>> = {
  a: ['ACCOUNT', () => '(null)'],
  A: ['JOBID', ({ id }) => id],
  B: ['EXEC_HOST', ({ host }) => host ?? 'n/a'],
  c: ['MIN_CPUS', ({ definition }) => definition.cpus],
  C: ['CPUS', ({ definition }) => definition.cpus],
  D: ['NODES', () => 1],
  e: ['END_TIME', (line) => timeText(endOf(line), 'N/A')],
  E: [
    'DEPENDENCY',
    ({ reason, definition }) => (reason.startsWith('Dependency') ? `${definition.dependency?.text}` : '(null)'),
  ],
  F: ['ARRAY_JOB_ID', ({ number }) => number],
  i: ['JOBID', ({ shownId }) => shownId],
  j: ['NAME', ({ definition }) => definition.name],
  K: ['ARRAY_TASK_ID', ({ shownIndex }) => shownIndex],
  l: ['TIME_LIMIT', ({ definition }) => limitText(definition.minutes)],
  L: ['TIME_LEFT', ({ definition, seconds }) => limitText(definition.minutes, seconds)],
  m: ['MIN_MEMORY', ({ definition }) => memoryText(definition.memoryMB)],
  M: ['TIME', ({ seconds }) => spanText(seconds, true)],
  N: ['NODELIST', ({ host }) => host ?? ''],
  o: ['COMMAND', ({ definition }) => definition.command || '(null)'],
  P: ['PARTITION', () => PARTITION],
  q: ['QOS', () => 'normal'],
  r: ['REASON', ({ reason }) => reason],
  R: ['NODELIST(REASON)', ({ reason, host }) => (reason === 'None' ? (host ?? '') : `(${reason})`)],
  S: ['START_TIME', ({ started }) => timeText(started, 'N/A')],
  t: ['ST', ({ state }) => STATES[state]],
  T: ['STATE', ({ state }) => state],
  u: ['USER', ({ definition }) => definition.user],
  U: ['UID', () => process.getuid?.() ?? 0],
  V: ['SUBMIT_TIME', ({ submitted }) => timeText(submitted, 'N/A')],
  Z: ['WORK_DIR', ({ definition }) => definition.directory],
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
    format: { type: 'string', short: 'o', value: 'FORMAT', help: `the fields: %${Object.keys(FIELDS).join(' %')}` },
    long: { type: 'flag', short: 'l', help: 'also show the time limit' },
    noheader: { type: 'flag', short: 'h', help: 'print no headings' },
    all: { type: 'flag', short: 'a', help: 'ignored' },
    partition: { type: 'string', short: 'p', help: 'ignored' },
    account: { type: 'string', short: 'A', help: 'ignored' },
    clusters: { type: 'string', short: 'M', help: 'ignored' },
  },
  async run({ given, words }, io) {
    if (words.length > 0) throw usage(`Unrecognized option: ${words[0]}`);
    const format = formatter(
      given.format ?? (given.long === undefined ? io.env['SQUEUE_FORMAT'] || DEFAULT_FORMAT : LONG_FORMAT),
    );
    const isWanted = taskFilter({ ...given, states: given.states ?? 'PD,R,CG' });
    using store = Store.existing();
    const [ids, since] = [idsOf(given.jobs === undefined ? [] : [given.jobs]), Date.now() - ENDED_MS];
    const all = ids.length > 0 ? tasksOfIds(store, ids) : readTasks(store, 'ended IS NULL OR ended > ?', since);
    const known = all.filter(({ ended }) => ended === null || ended > since);
    if (ids.length === 1 && known.length === 0) throw usage('Invalid job id specified');
    const lines = await linesOf(store, known.filter(isWanted), given.array === undefined);
    const sorted = lines.toSorted((a, b) => STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state));
    io.out([...(given.noheader === undefined ? [undefined] : []), ...sorted].map(format).join(''));
    return EXIT.done;
  },
});

function endOf({ started, ended, definition: { minutes } }: Line): number | null {
  return ended ?? (started === null || minutes === undefined ? null : started + 60_000 * minutes);
}

/** Returns a function that formats a line, or without one the headings. A field is `%[[.]SIZE]LETTER`. */
function formatter(format: string): (line: Line | undefined) => string {
  const [prefix = '', ...specifications] = format.split('%');
  const fields = specifications.map((specification) => {
    const [, dot, digits, letter = '', suffix] = /^(\.?)(\d{0,4})(.?)(.*)$/s.exec(specification) ?? [];
    const [heading, value] = FIELDS[letter] ?? [];
    if (heading === undefined || value === undefined)
      throw usage(`Invalid job format specification: %${specification}; --help lists the fields`);
    return (line: Line | undefined) => {
      const whole = withoutControls(line === undefined ? heading : `${value(line)}`, '?');
      const size = Number(digits) || whole.length;
      const text = whole.slice(0, size);
      return `${dot === '' ? text.padEnd(size) : text.padStart(size)}${suffix}`;
    };
  });
  return (line) => `${prefix}${fields.map((field) => field(line)).join('')}\n`;
}
