// The columns of sacct.
import { type Line, memoryText, spanText, timeText } from './task-lines.ts';
import { PARTITION } from './tasks.ts';

/** A job's own line, or the line of its step `batch`, which has what the script used. */
export interface Entry extends Line {
  readonly isStep: boolean;
}

/** The default width, which is negative for a column that is aligned left, and the value. */
type Field = readonly [width: number, value: (entry: Entry) => string | number];

const ofJob = (value: Field[1]) => (entry: Entry) => (entry.isStep ? '' : value(entry));
const ofStep = (value: Field[1]) => (entry: Entry) => (entry.isStep ? value(entry) : '');
const stepSuffix = ({ isStep }: Entry) => (isStep ? '.batch' : '');
const allocatedCpus = ({ started, definition }: Entry) => (started === null ? 0 : definition.cpus);

export const FIELDS: Readonly<Record<string, Field>> = {
  JobID: [-12, (entry) => entry.shownId + stepSuffix(entry)],
  JobIDRaw: [-12, (entry) => entry.id + stepSuffix(entry)],
  JobName: [10, ({ isStep, definition }) => (isStep ? 'batch' : definition.name)],
  User: [9, ofJob(({ definition }) => definition.user)],
  Partition: [10, ofJob(() => PARTITION)],
  Cluster: [10, () => PARTITION],
  Account: [10, () => ''],
  AllocCPUS: [10, allocatedCpus],
  NCPUS: [10, ({ definition }) => definition.cpus],
  ReqCPUS: [8, ({ definition }) => definition.cpus],
  NNodes: [8, () => 1],
  NTasks: [8, ofStep(() => 1)],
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
  ReqMem: [10, ofJob(({ definition }) => memoryText(definition.memoryMB))],
  MaxRSS: [10, ofStep(({ peakBytes }) => (peakBytes === null ? '' : `${Math.ceil(peakBytes / 1024)}K`))],
  WorkDir: [20, ofJob(({ definition }) => definition.directory)],
};

/** Slurm's accounting has no state COMPLETING, and names the user who has cancelled a job. */
function stateText({ state, isStep }: Entry): string {
  if (state === 'COMPLETING') return 'RUNNING';
  if (isStep) return state === 'TIMEOUT' ? 'CANCELLED' : state;
  return state === 'CANCELLED' ? `CANCELLED by ${process.getuid?.()}` : state;
}

/** Below an hour, Slurm shows `MM:SS.mmm`. */
function cpuText(ms: number): string {
  const text = spanText(Math.floor(ms / 1000));
  return ms === 0 || ms >= 3_600_000 ? text : `${text.slice(3)}.${`${ms % 1000}`.padStart(3, '0')}`;
}
