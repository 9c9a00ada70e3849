// The settings of openMosix's `setdecay`.

/** How fast the recorded CPU use of a job decays on a member. */
export interface Decay {
  /** Length of one interval in seconds. */
  readonly intervalS: number;
  /** Thousandths of the recorded use that remain after an interval, for the hints slowdecay and fastdecay. */
  readonly slow: number;
  readonly fast: number;
}

export const MAX_INTERVAL_S = 3600;

/** The defaults: after one second, 15/16 (slow) or 1/4 (fast) remains. */
export const DECAY: Decay = { intervalS: 1, slow: 938, fast: 250 };
