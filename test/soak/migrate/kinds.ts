// The kinds of soak job that test/fixtures/soak/job.sh can start, and the output expected of them.

interface Kind {
  /** The expected exit status. */
  readonly status: number;
  /** Whether the job also appends its numbers to a file. */
  readonly witness: boolean;
  /** The range of how far the job counts. A tick is half a second, except for `awk`, which computes instead. */
  readonly ticks: readonly [number, number];
}

const usual = { witness: true, ticks: [120, 400] } as const;

export const KINDS = {
  shell: { ...usual, status: 3 },
  perl: { ...usual, status: 4 },
  python: { ...usual, status: 5 },
  node: { ...usual, status: 9 },
  threads: { ...usual, status: 8 },
  awk: { ...usual, status: 6 },
  tree: { ...usual, status: 7 },
  stream: { ...usual, status: 0, witness: false },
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
  readonly where: '--best' | '--home';
}

/** Returns the lines that a job must print. */
export function rightOutput(ticks: number): readonly string[] {
  return [...numbers(ticks), 'whole'];
}

/** Returns the lines that a job must append to its file. */
export function numbers(ticks: number): readonly string[] {
  return Array.from({ length: ticks }, (_, index) => `${index + 1}`);
}
