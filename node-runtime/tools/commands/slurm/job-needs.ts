// Reads the CPUs, memory and time that the options of sbatch ask for.
import type { NodeView } from '../../../common/model/member/member.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import { maxJobMemoryMB } from '../../../common/model/member/memory-reserve.ts';
import { signalNumber } from '../jobs/signal-word.ts';
import { listOf, usage } from './getopt.ts';
import { GPU_OPTIONS, type SbatchOptions } from './sbatch-options.ts';
import type { JobLaunch } from './tasks.ts';

export interface JobNeeds {
  readonly tasks: number;
  readonly cpus: number;
  readonly memoryMB: number | undefined;
  readonly minutes: number | undefined;
  readonly warning: JobLaunch['warning'];
}

const DEFAULT_WARNING_SECONDS = 60;

/** @throws PlumpError PLUMP_USAGE for an invalid value, several nodes or a GPU */
export function readNeeds(options: SbatchOptions): JobNeeds {
  refuseOtherHardware(options);
  const tasks = countOf(options, 'ntasks') ?? countOf(options, 'ntasks-per-node') ?? 1;
  if (tasks > (countOf(options, 'ntasks-per-node') ?? tasks)) throw severalNodes('--ntasks with --ntasks-per-node');
  const cpus = tasks * (countOf(options, 'cpus-per-task') ?? 1);
  const perCpuMB = megabytesOf(options, 'mem-per-cpu');
  return {
    tasks,
    cpus,
    // A size of 0 asks for all of a node's memory, which is what a job without a limit can use.
    memoryMB: (perCpuMB === undefined ? megabytesOf(options, 'mem') : cpus * perCpuMB) || undefined,
    minutes: options.time === undefined ? undefined : minutesOf(options.time),
    warning: options.signal === undefined ? undefined : warningOf(options.signal),
  };
}

/** Returns the options of `plumpos run`. @throws PlumpError PLUMP_USAGE if no member could ever take the job */
export function runOptionsFor(
  { cpus, memoryMB }: JobNeeds,
  options: SbatchOptions,
  members: readonly NodeView[],
): string[] {
  const named = (list: string | undefined) => listOf(list)?.map((name) => findNode(members, name));
  const [only, not] = [named(options.nodelist), named(options.exclude)];
  // A member that is off may return, so the job waits for it.
  const allowed = (only ?? members).filter(
    (member) => member.state !== 'incompatible' && not?.includes(member) !== true,
  );
  if (!allowed.some((member) => member.cpus >= cpus && maxJobMemoryMB(member.memoryMB) >= (memoryMB ?? 0))) {
    const wanted = `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}${memoryMB === undefined ? '' : ` and ${memoryMB} MB for jobs`}`;
    throw usage(
      `Requested node configuration is not available: a job runs on one PC, and none that it may use has ${wanted}`,
    );
  }
  return [
    `--cores=${options.exclusive === undefined ? cpus : 'all'}`,
    ...(memoryMB === undefined ? [] : [`--mem=${memoryMB}M`]),
    ...(only === undefined ? [] : [`--only=${options.nodelist}`]),
    ...(not === undefined || not.length === 0 ? [] : [`--not=${options.exclude}`]),
  ];
}

function refuseOtherHardware(options: SbatchOptions): void {
  const isAskedFor = (value: string | undefined) => value !== undefined && !/^(?:none|(?:.*:)?0)$/i.test(value);
  const gpu = Object.keys(GPU_OPTIONS).find((name) => isAskedFor(options[name as keyof typeof GPU_OPTIONS]));
  if (gpu !== undefined) throw usage(`--${gpu} is refused: PlumpOS gives jobs no GPUs or other devices`);
  const { nodes = '1', nodelist } = options;
  if (!/^[1-9]\d*(?:-\d+)?$/.test(nodes)) throw usage(`Invalid --nodes specification '${nodes}'`);
  if (Number.parseInt(nodes, 10) > 1) throw severalNodes(`--nodes=${nodes}`);
  if (nodelist !== undefined && /[,[]/.test(nodelist)) throw severalNodes(`--nodelist=${nodelist}`);
}

function severalNodes(what: string): Error {
  return usage(`${what} is refused: it asks for several nodes, and a PlumpOS job runs on one PC`);
}

function countOf(options: SbatchOptions, name: 'ntasks' | 'ntasks-per-node' | 'cpus-per-task'): number | undefined {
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

/** Without `B:` Slurm signals only the steps of srun, and there are none. */
function warningOf(text: string): JobLaunch['warning'] {
  const [, targets = '', name = '', seconds = DEFAULT_WARNING_SECONDS] =
    /^(?:([RB]{1,2}):)?(\w+)(?:@(\d{1,5}))?$/i.exec(text) ?? [];
  const signal = signalNumber(name);
  if (signal === undefined) throw usage(`Invalid --signal specification '${text}': write it as B:USR1@60`);
  return /b/i.test(targets) ? { signal, seconds: Number(seconds) } : undefined;
}
