// What the table of obstacles says about each kind.

export interface KindRow {
  /** The reason that users read. `{name}` stands for a value of the single case. */
  readonly text: string;
  /**
   * `surely`: it passes by itself, even while the job stands still, so a job that must move waits without a limit.
   * `often`: it tends to pass while the program runs on. Without this field, it lasts until somebody acts.
   */
  readonly passes?: 'surely' | 'often';
  /** What the user can do, if anything. */
  readonly remedy?: string;
}

/** The remedy for what a job either can migrate with, or does not get in the first place. */
export const USE_RUN = "it can migrate if you start it with 'plumpos run'";
/** These suggest the same without a promise. */
export const TRY_RUN = {
  plainly: "start it with 'plumpos run'",
  together: "start all processes that share it with one 'plumpos run'",
  unconfined: "start it with 'plumpos run', and without its sandbox",
  ifPrivate: "start it with 'plumpos run' if only its own processes create and use that memory, as with MPI",
} as const;
export const TRY_AGAIN = 'try again in a moment';
