// What a home needs from the rest of the agent.
import type { Clock } from '../../../common/base/clock.ts';
import type { HomeKernel, HostOps } from '../../../common/model/job/guest-ops.ts';
import type { EndedJob } from '../../../common/model/history.ts';
import type { Cores } from '../../../common/model/job/job-spec.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import type { Role } from '../../../common/model/member/roles.ts';
import type { CaptureOps } from './capture-ops.ts';
import type { CheckpointStore } from './checkpoints/checkpoint-store.ts';
import type { MemberMemory } from './hosts/host-liveness.ts';
import type { Journal } from './job-table.ts';
import type { Job } from '../../job/core/job.ts';
import type { PidSpace } from './start/pid-ranges.ts';
import type { Candidate } from './start/placement.ts';
import type { UndoLogs } from './undo-logs.ts';
import type { UserFiles } from './user-files.ts';
import type { NetworkAccess } from './hosts/own-networks.ts';
import type { Refusals } from '../../../common/model/job/confinement.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';

/** The table that tells home's relay where to find each job's shim. */
export interface RelayTable {
  /** Makes the deputy retry until the job has a host again. */
  wait(job: Job): Promise<void>;
  /** Makes opens of the job's log wait for its deputy again. Call it before a paused job continues. It never throws. */
  expect(job: Job): Promise<void>;
  /** Points the relay at the job's current host. */
  connect(job: Job): Promise<void>;
  /** Makes the deputy print the text, if any, and exit with the status. */
  over(job: Job, status: number, text: string): Promise<void>;
  /** Makes the deputy print a warning and go on. */
  warn(job: Job, text: string): Promise<void>;
  /** Removes the entry of a job whose deputy has exited. */
  remove(job: Job): Promise<void>;
}

/** The settings of `plumpos ctl` that apply to a home. */
export interface HomeSettings {
  /** The maximum number of concurrent jobs. Further jobs wait in the queue. */
  readonly jobs: number;
  /** The maximum number of queued jobs. */
  readonly queue: number;
  readonly lostTtlMs: number;
  readonly orphanTtlMs: number;
  /** How long a host keeps a user's file access after that user's last job there. */
  readonly lingerMs: number;
  /** The maximum number of concurrent migrations to or from one member. */
  readonly movesPerMember: number;
  /** This home's jobs stay at home. Set by lstay and bring, and cleared by nolstay. */
  readonly stayHome: boolean;
  /** This home's jobs are not migrated automatically, wherever they are. Set by stay. */
  readonly stay: boolean;
  /** The roles server and off restrict where this home's jobs run. */
  readonly role?: Role;
}

/** The member that the balancer chose for a new job. Home itself needs no reservation. */
export interface ReservedPlacement {
  readonly member: string;
  readonly reservationId: number | undefined;
}

/** A free CPU that a member has reserved for a queued job. */
export interface CpuSlot {
  readonly member: string;
  readonly reservationId: number;
  /** Returns the slot if the job will not start on it. */
  release(): void;
}

/** What a job requires of a slot. */
export interface SlotNeed {
  /** It can change while the job waits, like `cpuPercent`, because its batch learns from the jobs that end. */
  readonly memoryBytes: number;
  /** The CPU demand that the job is expected to have, where 100 is one CPU and the default. It is only an estimate. */
  readonly cpuPercent?: number;
  /** The CPUs that it reserves. */
  readonly cores?: Cores | undefined;
  mayBeOn(member: NodeView): boolean;
  /** Whether the member could ever take the job. Unlike `mayBeOn`, this ignores estimates and preferences. */
  couldTake(member: NodeView): boolean;
}

export interface SlotRequest extends Omit<SlotNeed, 'couldTake'> {
  readonly user: string;
  /** Her batches take turns. */
  readonly batch?: string | undefined;
  /** The number of this user's jobs that run or wait for a slot. */
  userJobs(): number;
  /** Called once if no slot is free for the job. */
  onWait(): void;
}

/** What a home needs from this member's balancer. Members are identified by their overlay addresses. */
export interface HomeBalance {
  /** Waits for a free CPU. Resolves to undefined if the job must start without one, and rejects if `signal` aborts. */
  awaitSlot(request: SlotRequest, signal: AbortSignal): Promise<CpuSlot | undefined>;
  /** Chooses a member for a new job that has no slot. Returns undefined if the balancer knows no member's load. */
  place(job: Job, memoryBytes: number): Promise<ReservedPlacement | undefined>;
  /** False while the member is being avoided because it recently failed to honour a reservation. */
  allows(member: string): boolean;
  /** The CPU share that a job should get on the member according to its load report, or undefined if unknown. */
  shareAt(member: string): number | undefined;
  /** Reports that a job got much less than that share. The balancer then avoids the member for a while. */
  starved(by: string): void;
  /** Reports whether a job could be started on the member. */
  startEnded(at: string, done: boolean): void;
}

/** What a home needs to know about confined users. jobs/home-services/confinements.ts implements it. */
export interface HomeConfinements {
  /** Whether a new job of the user would have the same rights. */
  isCurrent(user: JobUser): boolean;
  /** Returns where home has a file that a host has named, or undefined if the job cannot have it. */
  placeOf(user: JobUser, file: string): string | undefined;
}

/** The dependencies of a home. All of its I/O goes through them. */
export interface HomeDeps {
  /** The overlay address of this member. */
  readonly self: string;
  readonly clock: Clock;
  readonly random: () => number;
  /** Aborts when the agent stops. */
  readonly stop: AbortSignal;
  readonly kernel: HomeKernel;
  readonly journal: Journal;
  readonly memory: MemberMemory;
  readonly relay: RelayTable;
  readonly pids: PidSpace;
  host(member: string): HostOps;
  /**
   * Pings a member, with a much longer timeout than other requests have.
   * @throws PlumpError PLUMP_UNREACHABLE if it does not answer
   */
  ping(member: string): Promise<void>;
  /** Whether the member's kernel answers within the time. It does so however slow the member's agent is. */
  readonly reaches: (member: string, timeoutMs: number) => Promise<boolean>;
  /** All members, including this one. */
  members(): readonly NodeView[];
  /** Every member that could host a job, with its current load. Only those `among` the given ones are asked. */
  places(among?: (member: NodeView) => boolean): Promise<readonly Candidate[]>;
  settings(): HomeSettings;
  /** Without a balancer, jobs are placed at once by polled loads and are never migrated automatically. */
  readonly balance?: HomeBalance;
  /** Without it, only programs that were started as jobs can migrate. */
  readonly captures?: CaptureOps;
  /** Without it, home's own network always counts as up. */
  readonly network?: NetworkAccess;
  /** Without it, jobs have no checkpoints. */
  readonly checkpoints?: CheckpointStore;
  /** Without it, the names of a job's files are trusted. */
  readonly files?: UserFiles;
  /** Without it, a resume takes nothing back. */
  readonly undo?: UndoLogs;
  /** Stores an ended job in the history. A later call for the same job replaces the record. */
  readonly confinements?: HomeConfinements | undefined;
  /** What the file servers have noted about a job. With `isOver`, the notes are deleted. */
  readonly notes?: {
    refusalsOf(job: Job, isOver: boolean): Refusals | undefined;
    /** Returns a message if the job waits for a database that another member has open. */
    waitOf(job: Job): string | undefined;
  };
  readonly recordEnd?: (job: EndedJob) => void;
  /** This home's node number, which determines the IP addresses of its jobs. */
  number(): number;
  /** Returns 32 unpredictable hexadecimal digits. */
  newToken(): string;
  event(type: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
}
