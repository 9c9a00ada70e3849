// A job as its home records it. The journal stores these objects as JSON, so their property names must not change.
import { type ProgramNeeds } from '../../model/architecture.ts';
import type { XsaveLayout } from '../../model/cpu-compatibility.ts';
import type { GuestRef } from '../../model/guest.ts';
import type { PublishedPort } from '../../model/guest-ops.ts';
import type { JobHint } from '../../model/job.ts';
import type { JobMask } from '../../model/job-mask.ts';
import type { JobSpec } from '../../model/job-spec.ts';

/** The exit status of `plumpos run` when PlumpOS itself fails or loses the job, as in env(1) and timeout(1). */
export const FAILURE_STATUS = 125;

/** The exit status of `plumpos run` after `plumpos checkpoint --stop`: EX_TEMPFAIL of sysexits.h. */
export const STOPPED_STATUS = 75;

/** The options of `plumpos run` that home needs after the start. */
export interface JobOptions extends ProgramNeeds {
  /** Where the job should start. A list holds the overlay addresses of the members in `--on`. */
  readonly where: 'best' | 'home' | readonly string[];
  /** Whether the job was locked at its start. */
  readonly nomig: boolean;
  /** `--cpu-baseline`: the user promises that the program selects its instructions only through glibc. */
  readonly cpuBaseline?: boolean;
  /** Hints for the balancer. Journals of earlier versions lack them. */
  readonly hints?: readonly JobHint[];
  /** The members that `--only` and `--not` allow. The mask can also exclude home. */
  readonly mask?: JobMask;
  /** The value of `--mem`, or 0 without that option. */
  readonly memoryBytes: number;
  readonly lostTtlMs: number;
  /** The values of `--checkpoint` and `--retries`. */
  readonly checkpointMs?: number;
  readonly retries?: number;
  /** The id of the checkpoint from which `plumpos resume` has started the job. */
  readonly resumes?: string;
  readonly publish: readonly PublishedPort[];
  /** The files that the command appears to append to, and its SQLite databases in WAL mode. */
  readonly appends?: readonly string[];
  readonly databases?: readonly string[];
}

/** The process that represents the job at home. */
export interface Deputy {
  readonly pid: number;
  /** The start time from /proc/PID/stat. Together with the pid it identifies one process of this boot. */
  readonly start: string;
  readonly token: string;
}

/** A migration in progress. It is `open` before the commit point. Once `decided`, the target owns the job. */
export interface Move {
  readonly phase: 'open' | 'decided';
  readonly to: string;
  readonly generation: number;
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

export interface JobEnd {
  /** The exit status as a shell reports it. Undefined until the deputy has reported it. */
  readonly status: number | undefined;
  /** Why PlumpOS ended the job. Empty if the program exited by itself. */
  readonly text: string;
}

export interface Job {
  readonly id: string;
  readonly deputy: Deputy;
  /** Set once the program has exited while background processes run on: their deputy, and the program's status. */
  successor?: Pick<Deputy, 'pid' | 'start'> & { readonly status: number };
  spec: JobSpec;
  /** The user's options. The mask and the hints can change while the job runs. */
  wish: JobOptions;
  /** The reasons why the job cannot migrate, such as a lock or `--net host`. Empty if it can. */
  pinned: readonly string[];
  state: 'starting' | 'running' | 'ended';
  /** The overlay address of the member that owns the job. */
  host: string;
  /** The generation of the current copy, or 0 while no host is chosen. */
  generation: number;
  token: string;
  /** The highest generation assigned so far. None is used twice. */
  lastGeneration: number;
  /** The job started at home and has never migrated, so it uses home's files directly and not over NFS. */
  local: boolean;
  /** The CPU features that it may be using: those of every member it has run on, or else its baseline. */
  cpuFlags: readonly string[];
  /** The XSAVE layout of its first host. Journals of earlier versions lack it, so read it through `cpuNeedOf`. */
  xsave?: XsaveLayout;
  /** The start time on the wall clock. */
  startedAt: number;
  /** Set if the job was captured from an ordinary process. It is `open` before that capture's commit point. */
  capture?: 'open' | 'decided';
  /** The number of committed migrations. */
  moves: number;
  move: Move | undefined;
  /** The generation of an aborted migration or of a checkpoint, until the host confirms that it has resumed the job. */
  resuming: number | undefined;
  /** The generation of the last checkpoint that was begun. */
  saving?: number;
  /** Set while a `starting` job continues from its checkpoint, or starts again after a loss. */
  recovery?: 'checkpoint' | 'start';
  /** Why the job was last lost, if it went on afterwards. */
  lostBecause?: string;
  /** How often it was started again, and how often it was resumed from the checkpoint with this token. */
  retried?: number;
  resumed?: { readonly token: string; readonly times: number };
  /** The stale copies that home has yet to remove. */
  owed: readonly StaleCopy[];
  /** The undelivered signals in order of arrival. */
  signals: readonly HeldSignal[];
  /** The CPU time that the job used on earlier hosts. */
  usedMs: number;
  end: JobEnd | undefined;
}

/** Whether the job is running on its host, with no migration or abort in progress. */
export function isSettled({ state, move, resuming }: Job): boolean {
  return state === 'running' && move === undefined && resuming === undefined;
}

/** The process that now represents the job at home. The job keeps the PID of its first deputy as its name. */
export function currentDeputy(job: Job): Pick<Deputy, 'pid' | 'start'> {
  return job.successor ?? job.deputy;
}

/** The exit status that the job's caller got, once there is one. */
export function statusOf(job: Job): number | undefined {
  return job.successor?.status ?? job.end?.status;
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
