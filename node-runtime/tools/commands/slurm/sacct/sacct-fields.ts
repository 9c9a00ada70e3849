// The columns of sacct.
import { type Line, memoryText, spanText, timeText } from '../task-lines.ts';
import { PARTITION } from '../tasks.ts';

/** A job's own line, that of its step `batch`, which has what the whole job used, or that of a step of srun. */
export interface Entry extends Line {
  readonly step?: { readonly id: string; readonly name: string; readonly tasks: number; readonly cpus: number };
  /** The value of --units. */
  readonly unit: string | undefined;
}

/** The default width, which is negative for a column that is aligned left, and the value. */
type Field = readonly [width: number, value: (entry: Entry) => string | number];

const ofJob = (value: Field[1]) => (entry: Entry) => (entry.step ? '' : value(entry));
const ofStep = (value: Field[1]) => (entry: Entry) => (entry.step ? value(entry) : '');
const stepSuffix = ({ step }: Entry) => (step ? `.${step.id}` : '');
const allocatedCpus = ({ started, step, definition }: Entry) => (started === null ? 0 : (step ?? definition).cpus);

export const FIELDS: Readonly<Record<string, Field>> = {
  JobID: [-12, (entry) => entry.shownId + stepSuffix(entry)],
  JobIDRaw: [-12, (entry) => entry.id + stepSuffix(entry)],
  JobName: [10, ({ step, definition }) => (step ?? definition).name],
  User: [9, ofJob(({ definition }) => definition.user)],
  Partition: [10, ofJob(() => PARTITION)],
  Cluster: [10, () => PARTITION],
  Account: [10, () => ''],
  AllocCPUS: [10, allocatedCpus],
  NCPUS: [10, ({ step, definition }) => (step ?? definition).cpus],
  ReqCPUS: [8, ({ definition }) => definition.cpus],
  NNodes: [8, () => 1],
  NTasks: [8, ({ step }) => step?.tasks ?? ''],
  NodeList: [15, ({ host }) => host ?? 'None assigned'],
  State: [10, stateText],
  ExitCode: [8, ({ status, signal }) => `${status ?? 0}:${signal ?? 0}`],
  Reason: [22, ofJob(({ reason }) => reason)],
  Restarts: [8, ofJob(({ restarts }) => restarts)],
  Submit: [19, ({ submitted }) => timeText(submitted, '')],
  Start: [19, ({ started, ended }) => timeText(started, ended === null ? 'Unknown' : 'None')],
  End: [19, ({ ended }) => timeText(ended, 'Unknown')],
  Elapsed: [10, ({ seconds }) => spanText(seconds)],
  ElapsedRaw: [10, ({ seconds }) => seconds],
  Timelimit: [
    10,
    ofJob(({ definition: { minutes } }) => (minutes === undefined ? 'UNLIMITED' : spanText(60 * minutes))),
  ],
  CPUTime: [10, (entry) => spanText(entry.seconds * allocatedCpus(entry))],
  TotalCPU: [10, ({ cpuMs }) => cpuText(cpuMs ?? 0)],
  ReqMem: [10, ofJob(requestedMemory)],
  MaxRSS: [
    10,
    ofStep(({ peakBytes, unit }) => (peakBytes === null ? '' : sizeText(Math.ceil(peakBytes / 1024), unit ?? 'K'))),
  ],
  WorkDir: [20, ofJob(({ definition }) => definition.directory)],
  // An abbreviation means the first field that it fits, so new fields come last.
  AllocTRES: [10, (entry) => (entry.started === null ? '' : resourcesText(entry, allocatedCpus(entry)))],
  ReqTRES: [10, ofJob((entry) => resourcesText(entry, entry.definition.cpus))],
};

export const UNITS = ['K', 'M', 'G', 'T', 'P'];

function sizeText(kibibytes: number, unit: string): string {
  const size = kibibytes / 1024 ** UNITS.indexOf(unit);
  return `${Number.isInteger(size) ? size : size.toFixed(2)}${unit}`;
}

function requestedMemory({ definition: { memoryMB }, unit }: Entry): string {
  return unit === undefined || memoryMB === undefined ? memoryText(memoryMB) : sizeText(1024 * memoryMB, unit);
}

function resourcesText(entry: Entry, cpus: number): string {
  const memory = entry.definition.memoryMB === undefined ? '' : `mem=${requestedMemory(entry)},`;
  return `${entry.step ? '' : `billing=${cpus},`}cpu=${cpus},${memory}node=1`;
}

/** Slurm's accounting has no state COMPLETING, and names the user who has cancelled a job. */
function stateText({ state, step }: Entry): string {
  if (state === 'COMPLETING') return 'RUNNING';
  if (step) return state === 'TIMEOUT' ? 'CANCELLED' : state;
  return state === 'CANCELLED' ? `CANCELLED by ${process.getuid?.()}` : state;
}

/** Below an hour, Slurm shows `MM:SS.mmm`. */
function cpuText(ms: number): string {
  const text = spanText(Math.floor(ms / 1000));
  return ms === 0 || ms >= 3_600_000 ? text : `${text.slice(3)}.${`${ms % 1000}`.padStart(3, '0')}`;
}
