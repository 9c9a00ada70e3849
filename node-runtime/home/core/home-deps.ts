// The dependencies of a home, and the state that its parts share.
import type { Clock } from '../../base/clock.ts';
import type { GuestView } from '../../model/guest.ts';
import type { HomeKernel, HostOps } from '../../model/guest-ops.ts';
import type { NodeView } from '../../model/member.ts';
import type { Role } from '../../model/roles.ts';
import type { Access } from './access.ts';
import type { CaptureOps } from './capture-ops.ts';
import type { CheckpointStore } from './checkpoints/checkpoint-store.ts';
import type { HostLiveness, MemberMemory } from './host-liveness.ts';
import type { JobTable, Journal } from './job-table.ts';
import type { Job, StaleCopy } from '../../job/core/job.ts';
import type { Candidate } from './placement.ts';
import type { UserFiles } from './user-files.ts';

/** The table that tells home's relay where to find each job's shim. */
export interface RelayTable {
  /** Makes the deputy retry until the job has a host again. */
  wait(job: Job): Promise<void>;
  /** Points the relay at the job's current host. */
  connect(job: Job): Promise<void>;
  /** Makes the deputy print the text, if any, and exit with the status. */
  over(job: Job, status: number, text: string): Promise<void>;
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

/** The member that the balancer chose for a new job. `room` is the id of its reservation; home itself needs none. */
export interface ReservedPlacement {
  readonly member: string;
  readonly room: number | undefined;
}

/** A free CPU that a member has reserved for a queued job. `room` is the id of the reservation. */
export interface CpuSlot {
  readonly member: string;
  readonly room: number;
  /** Returns the slot if the job will not start on it. */
  release(): void;
}

/** What a job requires of a slot. */
export interface SlotWish {
  readonly memoryBytes: number;
  mayBeOn(member: NodeView): boolean;
}

export interface SlotRequest extends SlotWish {
  readonly user: string;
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

/** The dependencies of a home. All of its I/O goes through them. */
export interface HomeDeps {
  /** The overlay address of this member. */
  readonly self: string;
  readonly clock: Clock;
  readonly random: () => number;
  readonly kernel: HomeKernel;
  readonly journal: Journal;
  readonly memory: MemberMemory;
  readonly relay: RelayTable;
  host(member: string): HostOps;
  /**
   * Pings a member, with a much longer timeout than other requests have.
   * @throws PlumpError PLUMP_UNREACHABLE if it does not answer
   */
  ping(member: string): Promise<void>;
  /** All members, including this one. */
  members(): readonly NodeView[];
  /** Every member that could host a job, with its current load. Only those `among` the given ones are asked. */
  places(among?: (member: NodeView) => boolean): Promise<readonly Candidate[]>;
  settings(): HomeSettings;
  /** Without a balancer, jobs are placed at once by polled loads and are never migrated automatically. */
  readonly balance?: HomeBalance;
  /** Without it, only programs that were started as jobs can migrate. */
  readonly captures?: CaptureOps;
  /** Without it, jobs have no checkpoints. */
  readonly checkpoints?: CheckpointStore;
  /** Without it, the names of a job's files are trusted. */
  readonly files?: UserFiles;
  /** This home's node number, which determines the IP addresses of its jobs. */
  number(): number;
  /** Returns 32 unpredictable hexadecimal digits. */
  newToken(): string;
  event(type: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** The dependencies together with the state that the parts of a home share. */
export interface HomeContext extends HomeDeps {
  readonly table: JobTable;
  readonly access: Access;
  readonly liveness: HostLiveness;
  /** Announces that the job now runs on its host, so that the host's reports count and held signals are delivered. */
  settled(job: Job): void;
  /** The host's latest report about the job. */
  seen(job: Job): GuestView | undefined;
  /** The slots of new jobs, until their start uses them. */
  readonly slots: WeakMap<Job, CpuSlot>;
  /** New jobs that are only reserving a host. They are not lost if that host fails. */
  readonly placing: Set<Job>;
  /** Jobs that wait for a stale copy to be removed, and the member that has it. They get no file access there yet. */
  readonly waiting: Map<Job, string>;
  /** The retry state of stale copies that their hosts failed to remove. */
  readonly cleanupBackoffs: WeakMap<StaleCopy, CleanupBackoff>;
  /** Jobs that a migration attempt has shown to be unmovable, with the reason and its expiry time. */
  readonly temporaryPins: WeakMap<Job, { readonly text: string; readonly untilMs: number }>;
  /** The time of each job's last migration, on the monotonic clock. */
  readonly movedAt: WeakMap<Job, number>;
  /** Jobs whose deputies have exited, so that nobody waits for their status. */
  readonly withoutDeputy: WeakSet<Job>;
  /** Releases the slot of a job that has ended. */
  ended(job: Job): void;
  /** Resumes or restarts a job that was lost, in the background. */
  relaunch(job: Job): void;
  /** Aborts when the agent stops. */
  readonly stop: AbortSignal;
}

/** The initial per-job state that is not stored in the journal. */
export function emptyJobTables(): Pick<
  HomeContext,
  'slots' | 'placing' | 'waiting' | 'cleanupBackoffs' | 'temporaryPins' | 'withoutDeputy' | 'movedAt'
> {
  return {
    slots: new WeakMap(),
    placing: new Set(),
    waiting: new Map(),
    cleanupBackoffs: new WeakMap(),
    temporaryPins: new WeakMap(),
    withoutDeputy: new WeakSet(),
    movedAt: new WeakMap(),
  };
}

/** When home next asks a reachable host to remove a stale copy, and the backoff delay that led to that time. */
export interface CleanupBackoff {
  readonly retryAtMs: number;
  readonly waitMs: number;
}
