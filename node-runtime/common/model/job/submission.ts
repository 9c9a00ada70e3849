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
  /** The programs that were edited while it ran, each with the first job that started afterwards. */
  readonly edits?: readonly {
    readonly file: string;
    readonly fromJob: number;
    /** Only the jobs that `sweeps retry` has run are meant. */
    readonly inRetry?: boolean;
  }[];
}
