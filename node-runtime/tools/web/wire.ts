// The JSON that the web server sends to its page. Times are milliseconds since 1970.
import type { OptionTable } from '../../common/cli/options.ts';
import type { HistoryEnd, HistoryMark, HistoryMove, Period } from '../../common/model/history.ts';
import type { JobState, JobView } from '../../common/model/job/job.ts';
import type { MemberSettings } from '../../common/model/member/member-control.ts';
import type { MemberState } from '../../common/model/member/member.ts';
import type { SweepDetails, SweepJob } from '../../common/model/job/submission.ts';

/** In a larger cluster the overview has no room for charts, so the members' trends are not sent. */
export const MAX_MEMBERS_WITH_TRENDS = 40;

/** What the map shows of a member. The figures are absent while they are unknown. */
export interface MapMember {
  /** The overlay address. */
  readonly id: string;
  readonly name: string;
  readonly self: boolean;
  readonly state: MemberState;
  readonly load?: number | undefined;
  readonly utilisation?: number | undefined;
  /** Its processes want much more CPU time than it has. */
  readonly crowded?: boolean;
  /** Why it takes no jobs. */
  readonly closed?: string | undefined;
}

export interface MemberRow extends MapMember {
  readonly kind: 'node' | 'head';
  readonly cpus: number;
  readonly memoryMB: number;
  /** The CPU time that its processes want, in percent of all its CPUs. Unlike `utilisation`, it can exceed 100. */
  readonly demand: number | undefined;
  readonly usedMB: number | undefined;
  readonly speed: number | undefined;
  readonly cpuType: string;
  readonly migratesTo: readonly string[];
  readonly adaptsTo: readonly string[];
  /** Why no job can migrate to or from it. */
  readonly immobile: string | undefined;
  readonly settings: MemberSettings | undefined;
  /** Its load in the last five minutes, oldest first. */
  readonly trend: readonly number[];
}

export interface JobRow {
  readonly pid: number;
  readonly id: string;
  readonly uid: number;
  readonly state: JobState;
  readonly host: string;
  readonly atHome: boolean;
  readonly moves: number;
  readonly memoryBytes: number;
  readonly cpuMs: number;
  readonly cpuPercent?: number | undefined;
  readonly started: number;
  readonly locked?: boolean | undefined;
  readonly command: string;
}

/** A migration that finished, or that failed, in which case it has only `text`. */
export interface LogEntry {
  readonly key: string;
  readonly time: number;
  readonly text: string;
  readonly move?: {
    readonly pid: number;
    readonly from: string;
    readonly to: string;
    /** The balancer's reason, `request`, or `guest` for a job of another home. */
    readonly why: string;
    readonly frozenMs: number | undefined;
  };
}

/** A job that this server started. */
export interface RunRow {
  readonly pid: number;
  readonly command: string;
  /** The file that receives its output. */
  readonly file: string;
  /** The exit status, once it has ended. */
  readonly status?: number;
}

/** Why the page may not do something. An absent field means that it may. */
export interface Refusals {
  /** Any change at all. */
  readonly change?: string | undefined;
  readonly start?: string | undefined;
  readonly settings?: string | undefined;
}

/** The state of the cluster, which the page receives once a second. */
export interface Snapshot {
  readonly time: number;
  /** The name of the member on which the server runs. */
  readonly home: string;
  readonly user: string;
  readonly isDemo: boolean;
  readonly refusals: Refusals;
  /** The failed checks of `plumpos status`, which say why the home is alone, and other trouble. */
  readonly problems: readonly string[];
  /** In percent; see efficiency.ts. */
  readonly efficiency: number;
  readonly members: readonly MemberRow[];
  /** All running jobs, and the front of the queue. */
  readonly jobs: readonly JobRow[];
  /** The number of all waiting jobs that the user sees. */
  readonly queued: number;
  /** What the first of them waits for. */
  readonly waitsFor: JobView['waitsFor'];
  /** The number of waiting jobs of other users, which she does not see. */
  readonly othersQueued: number;
  /** Newest first. */
  readonly log: readonly LogEntry[];
  readonly runs: readonly RunRow[];
  /** Where their output stays. */
  readonly outputDirectory: string;
}

/** What the page asks about one job. */
export interface JobDetails {
  /** Why the job cannot migrate at all. */
  readonly reasons: readonly string[];
  /** By name, the other members that answered, with the reason why each cannot take the job, or ''. */
  readonly targets: readonly (readonly [name: string, reason: string])[];
  readonly nice: number | undefined;
  /** Newest first. */
  readonly moves: readonly HistoryMove[];
}

/** What the form that starts a job needs. */
export interface StartForm {
  readonly directory: string;
  readonly options: OptionTable;
}

/** The end of a job's output. */
export interface Output {
  readonly text: string;
  readonly skippedBytes: number;
}

/** The grid of a sweep shows this many jobs at most. */
export const MAX_GRID_JOBS = 250_000;
/** The list below it has this many jobs of each state at most. */
export const MAX_LISTED_JOBS = 20;

/** The letter for each state in {@link SweepPanel.grid}. */
export const GRID_LETTERS = {
  waiting: '.',
  done: 'd',
  running: 'r',
  slow: 's',
  stopped: 't',
  lost: 'l',
  failed: 'f',
  interrupted: 'i',
} as const;

/** What the page shows of one sweep. */
export interface SweepPanel extends SweepDetails {
  /** One letter for each job, from the first on. */
  readonly grid: string;
  /** Lines that say where it loses time. */
  readonly advice?: string;
  /** How many jobs had ended, and how many of them had failed, at each time. */
  readonly timeline: readonly (readonly [time: number, done: number, failed: number])[];
}

/** One job of a sweep. `facts` is missing while it neither runs nor has a result. */
export interface SweepJobOutput {
  readonly facts: Omit<SweepJob, 'lastLines'> | undefined;
  readonly stdout: Output;
  readonly stderr: Output;
  /** What `plumpos sweeps output` adds to it. */
  readonly notice?: string | undefined;
}

export type SweepAction =
  | { readonly action: 'pause' | 'continue' | 'retry' }
  | { readonly action: 'throttle'; readonly jobs: string }
  | { readonly action: 'kill'; readonly job: number };

/** One value per entry of {@link HistorySummary.time}. Null marks a gap in the recording. */
export type Series = readonly (number | null)[];

/** One quantity over all members, and for the member that the page chose. */
export interface Spread {
  readonly mean: Series;
  readonly max: Series;
  readonly chosen: Series;
}

export interface MemberStatistics {
  readonly name: string;
  /** The share of the recorded time in which its load was known. */
  readonly upPercent: number;
  readonly meanLoad: number;
  readonly peakLoad: number;
  readonly meanUtilisation: number;
  readonly meanUsedMB: number;
  readonly peakUsedMB: number;
  readonly arrived: number;
  readonly left: number;
}

/** The number of ended jobs in a summary. The export has all. */
export const MAX_ENDED_SHOWN = 200;

/** The charts and statistics of a period. */
export interface HistorySummary extends Period {
  /** The interval of the coarsest sample. */
  readonly seconds: number;
  readonly time: readonly number[];
  readonly load: Spread;
  /** In percent of each member's memory. */
  readonly memory: Spread;
  readonly running: Series;
  readonly queued: Series;
  readonly moves: Series;
  readonly marks: readonly HistoryMark[];
  /** The latest jobs that ended in the period, newest first. */
  readonly ended: readonly HistoryEnd[];
  readonly members: readonly MemberStatistics[];
}

/** The cluster at one moment of the past. */
export interface Moment {
  readonly time: number;
  readonly members: readonly MapMember[];
  readonly jobs: readonly JobRow[];
}
