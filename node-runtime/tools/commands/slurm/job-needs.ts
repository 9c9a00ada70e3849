// Reads the CPUs, memory and time that the options of sbatch ask for.
import { signalNumber } from '../jobs/signal-word.ts';
import { usage } from './getopt.ts';
import type { SbatchOptions } from './sbatch-options.ts';
import type { JobLaunch } from './tasks.ts';
import { GPU_OPTIONS, REFUSED_OPTIONS } from './unused-options.ts';

export interface JobNeeds {
  readonly tasks: number;
  readonly cpusPerTask: number;
  readonly cpus: number;
  readonly memoryMB: number | undefined;
  readonly minutes: number | undefined;
  readonly warning: JobLaunch['warning'];
}

const DEFAULT_WARNING_SECONDS = 60;
const SIZE_OPTIONS = 'nodes ntasks ntasks-per-node tasks-per-node cpus-per-task tres-per-task mincpus'.split(' ');

/** @throws PlumpError PLUMP_USAGE for an invalid value, several nodes or a GPU */
export function readNeeds(options: SbatchOptions): JobNeeds {
  refuseUnsupported(options);
  const tasks = countOf(options, 'ntasks') ?? countOf(options, 'ntasks-per-node') ?? 1;
  if (tasks > (countOf(options, 'ntasks-per-node') ?? tasks)) throw severalNodes('--ntasks with --ntasks-per-node');
  const cpusPerTask = countOf(options, 'cpus-per-task') ?? 1;
  const cpus = Math.max((options.overcommit === undefined ? tasks : 1) * cpusPerTask, countOf(options, 'mincpus') ?? 1);
  const perCpuMB = megabytesOf(options, 'mem-per-cpu');
  return {
    tasks,
    cpusPerTask,
    cpus,
    // A size of 0 asks for all of a node's memory, which is what a job without a limit can use.
    memoryMB: (perCpuMB === undefined ? megabytesOf(options, 'mem') : cpus * perCpuMB) || undefined,
    minutes: options.time === undefined ? undefined : minutesOf(options.time),
    warning: options.signal === undefined ? undefined : warningOf(options.signal),
  };
}

/** Whether the job has the CPUs that its file asks for, and so as many as it would have at any other site. */
export function hasOwnSize(options: SbatchOptions, commandLine: SbatchOptions): boolean {
  return options.exclusive === undefined && !SIZE_OPTIONS.some((name) => name in commandLine);
}

function refuseUnsupported(options: SbatchOptions): void {
  const isAskedFor = (value: string | undefined) => value !== undefined && !/^(?:none|(?:.*:)?0)$/i.test(value);
  const refused = Object.keys(options).find((name) => name in REFUSED_OPTIONS);
  if (refused !== undefined) throw usage(`--${refused} is ${REFUSED_OPTIONS[refused]?.help}`);
  const [gpu] = Object.entries<string>(options).find(([name, value]) => name in GPU_OPTIONS && isAskedFor(value)) ?? [];
  if (gpu !== undefined) throw usage(`--${gpu} is refused: PlumpOS gives jobs no GPUs or other devices`);
  const { nodes = '1', nodelist } = options;
  if (!/^[1-9]\d*(?:-\d+)?$/.test(nodes)) throw usage(`Invalid --nodes specification '${nodes}'`);
  if (Number.parseInt(nodes, 10) > 1) throw severalNodes(`--nodes=${nodes}`);
  if (nodelist !== undefined && /[,[]/.test(nodelist)) throw severalNodes(`--nodelist=${nodelist}`);
}

function severalNodes(what: string): Error {
  return usage(`${what} is refused: it asks for several nodes, and a PlumpOS job runs on one PC`);
}

function countOf(
  options: SbatchOptions,
  name: 'ntasks' | 'ntasks-per-node' | 'cpus-per-task' | 'mincpus',
): number | undefined {
  const text = options[name];
  if (text === undefined || /^0*[1-9]\d{0,5}$/.test(text)) return text === undefined ? undefined : Number(text);
  throw usage(`Invalid numeric value '${text}' for --${name}`);
}

function megabytesOf(options: SbatchOptions, name: 'mem' | 'mem-per-cpu'): number | undefined {
  const text = options[name];
  if (text === undefined) return undefined;
  const [, digits, unit = 'M'] = /^(\d{1,12})(?:([KMGT])B?)?$/.exec(text.toUpperCase()) ?? [];
  if (digits === undefined) throw usage(`Invalid --${name} specification '${text}': write it as 500, 500M or 4G`);
  return Math.ceil(Number(digits) * 1024 ** ('KMGT'.indexOf(unit) - 1));
}

/** Seconds are rounded up to a minute, as in Slurm. Returns undefined for no limit. */
function minutesOf(text: string): number | undefined {
  if (/^(?:-1|infinite|unlimited)$/i.test(text)) return undefined;
  const [, days, clock] = /^(?:(\d{1,4})-)?(\d{1,7}(?::\d{1,7}){0,2})$/.exec(text) ?? [];
  if (clock === undefined) throw usage(`Invalid --time specification '${text}': write it as 30, 1:30:00 or 2-12`);
  const parts = clock.split(':').map(Number);
  const [hours = 0, minutes = 0, seconds = 0] = days === undefined && parts.length < 3 ? [0, ...parts] : parts;
  return (Number(days ?? 0) * 24 + hours) * 60 + minutes + Math.ceil(seconds / 60) || undefined;
}

/** Without `B:`, only the steps of srun get the signal. */
function warningOf(text: string): JobLaunch['warning'] {
  const [, targets = '', name = '', seconds = DEFAULT_WARNING_SECONDS] =
    /^(?:([RB]{1,2}):)?(\w+)(?:@(\d{1,5}))?$/i.exec(text) ?? [];
  const signal = signalNumber(name);
  if (signal === undefined) throw usage(`Invalid --signal specification '${text}': write it as B:USR1@60`);
  return { signal, seconds: Number(seconds), isForSteps: !/b/i.test(targets) };
}
