// Detached sweeps and Slurm jobs: what the agent, the tools and the web page share about them.
import { type Decoded, integer, object, text } from '../../base/decoder.ts';

/** The file in a user's store that tells the agent that there is unfinished work. */
export const BUSY_MARKER = 'busy';

/** The commands of `plumpos` that only PlumpOS itself starts. */
export const INTERNAL_COMMANDS = { supervisor: 'internal-supervisor', sweep: 'internal-sweep' } as const;

/** Each is a link to `plumpos` in the directory `slurm` of a head's programs. */
export const SLURM_COMMANDS = ['sbatch', 'squeue', 'scancel', 'sacct', 'sinfo', 'scontrol'] as const;

/** The file of a head's programs that /etc/profile.d links to. */
export const SLURM_PROFILE = 'slurm-profile.sh';

/** The most jobs in one array. */
export const MAX_ARRAY_JOBS = 100_000;

/** The first of the numbers that the agent has given out, and the name of the caller's account. */
export const decodeNumbers = object({ first: integer(1), user: text() });
export type Numbers = Decoded<typeof decodeNumbers>;

/** One row of `plumpos sweeps --json`. The times are in ISO 8601. */
export interface SweepView {
  readonly number: number;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'cancelled';
  readonly command: string;
  readonly directory: string;
  readonly joblog: string;
  readonly total: number;
  /** The finished jobs, including those that have failed. */
  readonly done: number;
  readonly failed: number;
  readonly submitted: string;
  readonly expectedEnd?: string;
  readonly ended?: string;
  /** The exit status of the batch, once it has ended. */
  readonly status?: number;
  /** What it waits for, or why it has stopped early. */
  readonly text?: string;
  /** Its state is `waiting` then, although some jobs may still run. */
  readonly paused?: boolean;
  /** The value of `sweeps throttle`, which replaces that of -j. */
  readonly throttle?: string;
  /** The programs that were edited while it ran, each with the first job that started afterwards. */
  readonly edits?: readonly {
    readonly file: string;
    readonly fromJob: number;
    /** Only the jobs that `sweeps retry` has run are meant. */
    readonly inRetry?: boolean;
  }[];
}

/** One job in `plumpos sweeps show --json`. */
export interface SweepJob {
  readonly job: number;
  /** The host of a `lost` job is silent. An `interrupted` one has printed something, and was stopped with its sweep. */
  readonly state: 'running' | 'lost' | 'done' | 'failed' | 'interrupted';
  readonly command: string;
  /** Only while it runs. */
  readonly pid?: number;
  readonly host?: string;
  readonly elapsedMs?: number;
  /** It runs far longer than the jobs that have succeeded. */
  readonly slow?: boolean;
  /** A signal has stopped it. Its state is `running`. */
  readonly stopped?: boolean;
  /** As in the job log. */
  readonly status?: number;
  readonly signal?: number;
  /** How it has failed, as in `signal 15 after the timeout`. */
  readonly text?: string;
  /** The end of its stdout, followed by the end of its stderr. */
  readonly lastLines: readonly string[];
}

export interface SweepDetails extends SweepView {
  readonly running: number;
  /** How many of the running jobs are lost, and how many are stopped, if any. */
  readonly lost?: number;
  readonly stopped?: number;
  readonly interrupted: number;
  /** The median time of the jobs that have succeeded. */
  readonly medianMs?: number;
  /** The running jobs, oldest first, and then the failed and the interrupted ones. */
  readonly jobs: readonly SweepJob[];
}
