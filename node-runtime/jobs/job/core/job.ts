// A job as its home records it. jobs/home/wire/journal-entry.ts converts it to the form that the journal stores.
import { type ProgramNeeds } from '../../../common/model/cpu/architecture.ts';
import type { XsaveLayout } from '../../../common/model/cpu/cpu-compatibility.ts';
import { type GuestRef, TERMINATING_SIGNALS } from '../../../common/model/job/guest.ts';
import type { PublishedPort } from '../../../common/model/job/guest-ops.ts';
import type { JobHint } from '../../../common/model/job/job.ts';
import type { JobMask } from '../../../common/model/job/job-mask.ts';
import type { Cores, JobSpec, JobTraits } from '../../../common/model/job/job-spec.ts';
import { endOf, type JobState, type Move } from './job-state.ts';
import type { JobUsage } from './job-usage.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { BatchTask } from '../../../common/model/job/batch-task.ts';
import type { Confinement, Refusals } from '../../../common/model/job/confinement.ts';

/** The exit status of `plumpos run` when PlumpOS itself fails or loses the job, as in env(1) and timeout(1). */
export const FAILURE_STATUS = 125;

/** A shell reports a program that a signal has killed as this plus the signal's number. */
export const SIGNALLED_STATUS = 128;
export const SIGKILL_STATUS = SIGNALLED_STATUS + 9;

export const { STOPPED_STATUS } = C_CONSTANTS;

/** The options of `plumpos run` that home needs after the start. Checkpoints store their names, which must not change. */
export interface JobOptions extends ProgramNeeds {
  /** Where the job should start. A list holds the overlay addresses of the members in `--on`. */
  readonly where: 'best' | 'home' | readonly string[];
  /** The user's list of `plumpos confine`. A checkpoint keeps it if she has none at the resume. */
  readonly confinement?: Confinement;
  /** Whether the job was locked at its start. */
  readonly nomig: boolean;
  /** `--cpu-baseline`: the user promises that the program selects its instructions only through glibc. */
  readonly cpuBaseline?: boolean;
  /** `--same-cpu`: the job runs only where math libraries select the same code as at home. */
  readonly sameCpu?: boolean;
  /** Hints for the balancer. */
  readonly hints?: readonly JobHint[];
  /** The members that `--only` and `--not` allow. The mask can also exclude home. */
  readonly mask?: JobMask;
  /** The value of `--mem`, or 0 without that option. */
  readonly memoryBytes: number;
  /** The value of `--cores`. */
  readonly cores?: Cores;
  readonly lostTtlMs: number;
  /** It comes from `--lost-ttl`, and so also applies while home has lost its own network. */
  readonly hasOwnLostTtl?: boolean;
  /** The values of `--checkpoint` and `--retries`. */
  readonly checkpointMs?: number;
  readonly retries?: number;
  /** The id of the checkpoint from which `plumpos resume` has started the job. */
  readonly resumes?: string;
  /** `plumpos resume --edited-input`: the tokens of the checkpoints since which inputs may have been edited. */
  readonly acceptsEditsAfter?: readonly string[];
  /** `plumpos resume --no-undo` and `--send-again`. They do not apply after the loss of a host. */
  readonly skipsUndo?: boolean;
  readonly sendsAgain?: boolean;
  readonly publish: readonly PublishedPort[];
  /** The numbers in its arguments, environment and script that may be ports of its user at home. */
  readonly namedPorts?: readonly number[];
  /** Its script names a shell's history, so it does not merely try that file. */
  readonly namesHistory?: true;
  /** The command's SQLite databases in WAL mode. */
  readonly databases?: readonly string[];
  /** The job was started with `plumpos sh`. */
  readonly isShell?: boolean;
  /** Identifies the `plumpos batch` to which the job belongs. */
  readonly batch?: string;
  readonly task?: BatchTask;
  /** The names of the members on which the batch's earlier tries at this job have failed or were lost. */
  readonly failedOn?: readonly string[];
  /** For a job that another one has started: the id of that job, and the PID that the deputy has inside it. */
  readonly outer?: { readonly id: string; readonly pid: number };
  /** The kernel has killed the batch's previous try at this job for memory: its peak, and the size of its host. */
  readonly outgrew?: { readonly peakBytes: number; readonly hostMB: number };
}

/** The process that represents the job at home. */
export interface Deputy {
  readonly pid: number;
  /** The start time from /proc/PID/stat. Together with the pid it identifies one process of this boot. */
  readonly start: string;
  readonly token: string;
}

/** A copy of the job that may still exist but must not run. Home discards it as soon as its member answers. */
export interface StaleCopy {
  readonly member: string;
  readonly generation: number;
  /** True if the copy may be running, false if it is known to be stopped or was never started. */
  readonly runs: boolean;
  /** True if the copy's tasks exited by themselves. It then holds no locks and has no pending writes. */
  readonly exited?: boolean;
}

/** A signal that has not been delivered yet, usually because the job is starting or migrating. */
export interface HeldSignal {
  readonly signal: number;
  /** Lets the host recognise a retry, so that it delivers the signal only once. */
  readonly token: string;
}

/** What has happened to a job that went on after the loss of its host. */
export interface Losses {
  /** Why the job was last lost. */
  readonly reason: string;
  /** How often it was started again, and how often it was resumed from the checkpoint with this token. */
  readonly retried?: number;
  readonly resumed?: { readonly token: string; readonly times: number };
}

/** The part of a job that only the transitions of jobs/home/core/job-life.ts change. */
export interface JobProgress {
  readonly state: JobState;
  /** The overlay address of the member that owns the job. It is home's while the job is `unplaced`. */
  readonly host: string;
  /** The generation of the current copy, or 0 while the job is `unplaced`. */
  readonly generation: number;
  readonly token: string;
  /** The highest generation assigned so far. None is used twice. */
  readonly lastGeneration: number;
  /** It uses home's files directly and not through homefs, because it stays. It is also set until the job has a host. */
  readonly local: boolean;
  /** The CPU features that it may be using: those of every member it has run on, or else its baseline. */
  readonly cpuFlags: readonly string[];
  /** The XSAVE layout that it is adapted to. It is missing until the job has a host. */
  readonly xsave?: XsaveLayout;
  /** The start time on the wall clock. */
  readonly startedAt: number;
  /** The number of committed migrations. */
  readonly moves: number;
  /** When the last migration finished, on the monotonic clock. The journal does not store it. */
  readonly movedAtMs?: number;
  /** The generation of the last checkpoint that was begun. */
  readonly lastSave?: number;
  /** The copy that tests the job's checkpoint. It is independent of the state, and the journal stores it as stale. */
  readonly trial?: Move | undefined;
  readonly losses?: Losses;
  /** The PIDs that its processes have kept from a checkpoint. They lie outside its present range. */
  readonly restoredPids?: readonly number[];
}

export interface CpuBar {
  readonly kind: string;
  /** What happened there. It names the file. */
  readonly cause: string;
}

export interface Job extends JobProgress {
  readonly id: string;
  readonly deputy: Deputy;
  /** Set once the program has exited while background processes run on: their deputy, and the program's status. */
  successor?: Pick<Deputy, 'pid' | 'start'> & { readonly status: number };
  /** Nobody waits for the job's status any more. The journal does not store this. */
  isDeputyGone?: true;
  /** How many commands of its batch it has run before the present one. The other fields describe that one. */
  earlierCommands?: number;
  /** The CPU time on all of its hosts, as far as they have reported it. */
  usedMs: number;
  usage: JobUsage;
  /** What its batch expected of it at its start. */
  expected?: NonNullable<JobTraits['expected']>;
  spec: JobSpec;
  /** The mask and the hints can change while the job runs. */
  options: JobOptions;
  /** The reasons why the job cannot migrate, such as a lock or `--net host`. Empty if it can. */
  pinned: readonly Obstacle[];
  /** The kinds of CPU (`cpuKind`) on which its guard has held it. It does not go to them again. */
  barredCpus?: readonly CpuBar[];
  /** The kinds of CPU that its code ruled out at the last scan. The balancer avoids them until this wall-clock time. */
  unsuitedCpus?: { readonly kinds: readonly string[]; readonly until: number };
  staleCopies: readonly StaleCopy[];
  /** The `barredCpus` of all jobs of its batch. It starts on such a CPU only if it has no other. */
  batchBars?: readonly CpuBar[];
  /** The undelivered signals in order of arrival. */
  signals: readonly HeldSignal[];
  /** The signals that its deputy has got and cannot pass on. */
  lateSignals?: readonly number[];
  /** The terminating signals that all of its processes ignored at its host's last report. */
  ignoredSignals?: readonly number[];
  /** It has failed for lack of disk space at home, or at home while the disk was nearly full. */
  lacksSpace?: true;
  /** What it could not reach at home, as far as home has looked. */
  refusals?: Refusals;
  /** Why its deputy fails it, as for a port that it was not given. */
  deputyRefusal?: string;
}

/** The job's migration, before or after its commit point. */
export function moveOf(job: Pick<Job, 'state' | 'host' | 'generation' | 'token'>): Move | undefined {
  const { state, host, generation, token } = job;
  if (state.name === 'migrating') return state.move;
  return state.name === 'arriving' ? { to: host, generation, token } : undefined;
}

/** The copies that are being restored: those of the job's migration and of its trial. */
export function comingCopies(job: Pick<Job, 'state' | 'host' | 'generation' | 'token' | 'trial'>): Move[] {
  return [moveOf(job), job.trial].filter((copy) => copy !== undefined);
}

/** The job's trial as the stale copy that it becomes. It has never run. */
export function trialCopy({ trial }: Pick<Job, 'trial'>): StaleCopy[] {
  return trial === undefined ? [] : [{ member: trial.to, generation: trial.generation, runs: false }];
}

/** The member on which the job waits for stale copies to be removed, if any. */
export function clearingOn({ state, host }: Job): string | undefined {
  if (!('isCleared' in state) || state.isCleared) return undefined;
  return state.name === 'migrating' ? state.move.to : host;
}

/** Returns the stale copies with these added. A copy that is listed already takes the new values. */
export function withStale(copies: readonly StaleCopy[], ...added: readonly StaleCopy[]): readonly StaleCopy[] {
  return [...copies.filter((copy) => !added.some((other) => isSameCopy(copy, other))), ...added];
}

export function isSameCopy(a: Pick<StaleCopy, 'member' | 'generation'>, b: typeof a): boolean {
  return a.member === b.member && a.generation === b.generation;
}

/** Whether this signal asks the job to end. */
export function terminates({ ignoredSignals = [] }: Job, signal: number): boolean {
  return TERMINATING_SIGNALS.includes(signal) && !ignoredSignals.includes(signal);
}

/** The signal with which the user has asked the job to end, if the job has not got it yet. */
export function awaitedTermination(job: Job): number | undefined {
  const waiting = [...(job.lateSignals ?? []), ...job.signals.map(({ signal }) => signal)];
  return waiting.find((signal) => terminates(job, signal));
}

/** The process that now represents the job at home. The job keeps the PID of its first deputy as its name. */
export function currentDeputy(job: Job): Pick<Deputy, 'pid' | 'start'> {
  return job.successor ?? job.deputy;
}

/** The exit status that the job's caller got, once there is one. */
export function statusOf(job: Job): number | undefined {
  return job.successor?.status ?? endOf(job)?.status;
}

/** Identifies the job's current copy. */
export function currentRef(home: string, job: Job): GuestRef {
  return { home, id: job.id, generation: job.generation };
}

/** Identifies the job's copy of any generation. */
export function refOf(home: string, job: Job, generation: number): GuestRef {
  return { home, id: job.id, generation };
}

/** The job's own IP address, or undefined with `--net host`. */
export function addressOf(job: Job): string | undefined {
  return job.spec.network === 'host' ? undefined : job.spec.network.address;
}
