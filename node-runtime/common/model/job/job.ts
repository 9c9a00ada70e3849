// Jobs and migrations as the local API reports them to the tools.
import type { Obstacle } from '../obstacles/obstacle.ts';
import type { JobLabel } from './job-label.ts';

/** The state of a job, as `plumpos ps` shows it. */
export type JobState = 'queued' | 'starting' | 'running' | 'stopped' | 'moving' | 'lost' | 'ended';

/** Hints from the user to the balancer, with openMosix's names. */
export const JOB_HINTS = ['cpujob', 'iojob', 'nodecay', 'slowdecay', 'fastdecay'] as const;
export type JobHint = (typeof JOB_HINTS)[number];

/**
 * Why a job ended: its program exited, a signal killed it, the kernel killed it for memory, `checkpoint --stop` saved
 * it, PlumpOS lost it, or it never ran.
 */
export const END_CAUSES = ['exit', 'signal', 'memory', 'saved', 'lost', 'unstarted'] as const;
export type EndCause = (typeof END_CAUSES)[number];

/** What a job has used on all of its hosts. */
export interface JobTotals {
  /** Without the time in the queue. */
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** The most memory that it used, without the file cache. */
  readonly peakBytes: number;
}

/** The account of an ended job. */
export interface JobOutcome extends JobTotals {
  /** Names of the members on which it ran, in order. */
  readonly hosts: readonly string[];
  readonly queuedMs: number;
  readonly cause: EndCause;
}

/** One row of `plumpos ps --json`: a job of this home. It has an outcome once it has a status. */
export interface JobView extends Partial<JobOutcome> {
  /** The PID is the same at home and inside the job. */
  readonly pid: number;
  readonly id: string;
  readonly uid: number;
  readonly state: JobState;
  /** What a queued job waits for: a free CPU, its turn under `plumpos ctl set jobs`, or the fencing of a lost try. */
  readonly waitsFor?: 'cpu' | 'limit' | 'fence';
  /** The CPUs that it reserves with `--cores`. `all` becomes a number when the job starts. */
  readonly cores?: number | 'all';
  /** Name of the member it is on. */
  readonly host: string;
  readonly atHome: boolean;
  readonly moves: number;
  readonly tasks: number;
  readonly memoryBytes: number;
  /** CPU time on all hosts. */
  readonly cpuMs: number;
  /** CPU use in the last few seconds, where 100 is one CPU. Missing until it has been measured. */
  readonly cpuPercent?: number;
  /** Wall clock, ISO 8601. */
  readonly started: string;
  /** The job does not migrate. */
  readonly locked?: boolean;
  /** Names of the only members it may be on, or of those it may not be on. */
  readonly only?: readonly string[];
  readonly not?: readonly string[];
  readonly argv: readonly string[];
  /** The batch or the Slurm job to which it belongs. */
  readonly label?: JobLabel;
  /** Exit status as a shell sees it, once the deputy has reported it. */
  readonly status?: number;
  /** Why PlumpOS ended it. */
  readonly text?: string;
}

/** The queue of this home. The counts include the jobs of all users. */
export interface QueueView {
  /** The number of queued jobs. */
  readonly length: number;
  /** The number of jobs that have left the queue and have not ended. */
  readonly running: number;
  /** The caller's queued jobs in order of arrival. Root sees those of all users. */
  readonly jobs: readonly JobView[];
}

/** A change to the policy of a running job. Members are named as the user typed them. */
export interface JobPolicyRequest {
  readonly locked?: boolean;
  /** With neither list, the job may run on every member. */
  readonly mask?: { readonly only?: readonly string[] | undefined; readonly not?: readonly string[] | undefined };
  readonly hints?: readonly JobHint[];
}

/** One row of `plumpos ps --guests --json`: a job that this member hosts. */
export interface HostedView {
  /** The name of its home, or the overlay address if the name is unknown. */
  readonly home: string;
  readonly id: string;
  readonly generation: number;
  readonly uid: number;
  readonly state: string;
  readonly command: string;
  readonly tasks: number;
  readonly memoryBytes: number;
  readonly cpuMs: number;
}

/** What keeps a job from all members, or from one. */
export interface Reasons {
  /** The texts of the obstacles, each after `cantmove: `. */
  readonly reasons: readonly string[];
  /** Missing for a job that has not started. */
  readonly obstacles?: readonly Obstacle[];
}

/** Why a job stays where it is. Its own reasons are empty if it can migrate. */
export interface WhyView extends Reasons {
  /** For an ordinary process that could be captured: why `plumpos auto` leaves it alone. */
  readonly notAutomatic?: string;
  /** Says which database it waits for. */
  readonly waits?: string;
  /** What would let it migrate. */
  readonly advice?: string;
  /** Every other member that answers, and why it could not take the job. */
  readonly members: readonly (Reasons & { readonly name: string })[];
}

/** How long a step of a move took. */
export interface MoveStep {
  readonly name: string;
  readonly ms: number;
}

/** How far a job's migration has come. It is empty while none is under way. */
export interface MoveProgress {
  /** The name of the target. */
  readonly to?: string;
  readonly step?: string;
  /** The number of the pre-copy round, from 1. */
  readonly round?: number;
  /** While memory is sent: the total so far, and an estimate of that figure at the end of this step. */
  readonly sentBytes?: number;
  readonly dueBytes?: number;
}

/** The record of a finished migration. */
export interface MoveReport {
  readonly id: string;
  readonly pid: number;
  /** Names of members. */
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  /** How long the job was frozen, as CRIU reports it. */
  readonly frozenMs: number;
  /** The pause that home saw: from holding back the job's output until it arrived from the target. */
  readonly stillMs: number;
  readonly totalMs: number;
  /** In the order of execution. */
  readonly steps: readonly MoveStep[];
}

/** A job that expel or bring could not move. */
export interface Stayed {
  readonly id: string;
  /** The job's PID, if this member is its home. */
  readonly pid?: number;
  readonly command: string;
  readonly reason: string;
  readonly obstacles?: readonly Obstacle[];
}

/** The result of expel or bring. */
export interface SweepReport {
  readonly moved: number;
  readonly stayed: readonly Stayed[];
}

/** A member on which `plumpos all` could start a job. */
export interface PlaceView {
  readonly overlay: string;
  /** Why the member accepts no guests at the moment. Missing if it accepts them. */
  readonly closed?: string;
}
