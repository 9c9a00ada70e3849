// The timing of `plumpos soak migrate`, which is all that differs between the two kinds of lab.

export type Range = readonly [number, number];

export interface Pace {
  /** The time in which a job counts one number. */
  readonly tickSeconds: number;
  /** How long a job runs between two migrations. */
  readonly restMs: Range;
  /** The time from the migration that makes a fault due until the fault. */
  readonly faultDelayMs: Range;
  /** The time from the start of CRIU's work until it is killed. */
  readonly criuDelayMs: Range;
  readonly criuWaitSeconds: number;
  /** Far below `lost-ttl` (120 s), so no cut may cost a job. */
  readonly cutSeconds: Range;
  readonly offSeconds: Range;
  /** A job hangs if it writes nothing for this long. */
  readonly hangSeconds: number;
  /** The limit of concurrent migrations per member. */
  readonly movesPerMember: number;
}

export const EMULATED: Pace = {
  tickSeconds: 0.5,
  restMs: [0, 10_000],
  faultDelayMs: [0, 10_000],
  criuDelayMs: [0, 1000],
  criuWaitSeconds: 60,
  cutSeconds: [2, 20],
  offSeconds: [1, 30],
  hangSeconds: 900,
  movesPerMember: 2,
};

/** The limit of migrations is high, because those that a fault has stalled must not hold up the others. */
export const NATIVE: Pace = {
  tickSeconds: 0.1,
  restMs: [0, 500],
  faultDelayMs: [0, 300],
  criuDelayMs: [0, 40],
  criuWaitSeconds: 10,
  cutSeconds: [1, 12],
  offSeconds: [0, 3],
  hangSeconds: 60,
  movesPerMember: 16,
};
