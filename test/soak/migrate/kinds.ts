// The kinds of soak job that test/fixtures/soak/job.sh can start, and the output expected of them.

interface Kind {
  /** The expected exit status. */
  readonly status: number;
  /** Whether the job also appends its numbers to a file. */
  readonly witness: boolean;
  /** The range of how far the job counts. A tick is half a second, except for `awk`, which computes instead. */
  readonly ticks: readonly [number, number];
}

const defaults = { witness: true, ticks: [120, 400] } as const;

export const KINDS = {
  shell: { ...defaults, status: 3 },
  perl: { ...defaults, status: 4 },
  python: { ...defaults, status: 5 },
  node: { ...defaults, status: 9 },
  threads: { ...defaults, status: 8 },
  awk: { ...defaults, status: 6 },
  tree: { ...defaults, status: 7 },
  stream: { ...defaults, status: 0, witness: false },
} as const satisfies Record<string, Kind>;

export type KindName = keyof typeof KINDS;

/** The description of one job, from which its expected result follows. */
export interface JobPlan {
  /** Unique within a run; the job's files are named after it. */
  readonly id: string;
  readonly kind: KindName;
  /** The job counts up to this number. */
  readonly ticks: number;
  /** The placement option for `plumpos run`. */
  readonly where: '--best' | '--now' | '--home';
}

/** Returns the lines that a job must print. */
export function expectedOutput(ticks: number): readonly string[] {
  return [...numbers(ticks), 'whole'];
}

/** Returns the lines that a job must append to its file. */
export function numbers(ticks: number): readonly string[] {
  return Array.from({ length: ticks }, (_, index) => `${index + 1}`);
}
