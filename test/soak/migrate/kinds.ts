// The kinds of soak job that test/fixtures/soak/program.sh can run, and the output expected of them.

interface Kind {
  /** The expected exit status. */
  readonly status: number;
  /** Whether the job also appends its numbers to a file. */
  readonly witness: boolean;
  /** The range of how far the job counts. Each number takes one tick, except for `awk` and `make`, which compute. */
  readonly ticks: readonly [number, number];
  /** How often it is chosen. Programs with much memory are rare, because their migrations are slow. */
  readonly weight: number;
  /** Whether it holds a lock on its file. */
  readonly locks: boolean;
  /** Whether it can go on from a checkpoint, which holds neither home's files nor connections to home. */
  readonly isResumable: boolean;
}

const defaults = { witness: true, ticks: [120, 400], weight: 4, locks: false, isResumable: true } as const;

export const KINDS = {
  shell: { ...defaults, status: 3 },
  perl: { ...defaults, status: 4 },
  python: { ...defaults, status: 5, locks: true, weight: 3, isResumable: false },
  node: { ...defaults, status: 9, weight: 1, ticks: [60, 120] },
  busy: { ...defaults, status: 8, locks: true, weight: 8, isResumable: false },
  awk: { ...defaults, status: 6, weight: 2 },
  tree: { ...defaults, status: 7 },
  stream: { ...defaults, status: 0, witness: false },
  gzip: { ...defaults, status: 0, witness: false, weight: 3 },
  client: { ...defaults, status: 10, isResumable: false },
  make: { ...defaults, status: 0, weight: 2, ticks: [8, 16], isResumable: false },
} as const satisfies Record<string, Kind>;

export type KindName = keyof typeof KINDS;

/** The description of one job, from which its expected result follows. */
export interface JobPlan {
  /** Unique within a run; the job's directory is named after it. */
  readonly id: string;
  readonly kind: KindName;
  /** The job counts up to this number. */
  readonly ticks: number;
  /** The placement options for `plumpos run`. */
  readonly where: string;
}

/** Returns the placement options of a job. Another process may win a lock in the first migration from home. */
export function placement(kind: KindName, wanted: '--home' | '--best' | '--now', home: string): string {
  return KINDS[kind].locks ? `--now --not ${home}` : wanted;
}

/** The line that a process at home appends to a job's file when it has won the job's lock. */
export const UNLOCKED = 'unlocked';

/** Returns the lines that a job must print. */
export function expectedOutput({ ticks }: JobPlan): readonly string[] {
  return [...numbers(ticks), 'whole'];
}

/** Returns the lines that a job's file must have in the end. */
export function expectedFile({ kind, ticks }: JobPlan): readonly string[] {
  const { witness, locks } = KINDS[kind];
  return [...(witness ? numbers(ticks) : []), ...(locks ? [UNLOCKED] : [])];
}

function numbers(ticks: number): readonly string[] {
  return Array.from({ length: ticks }, (_, index) => `${index + 1}`);
}
