// The openMosix switches that restrict a member's balancer.

/** The switches as `plumpos ctl` sets them. */
export interface Knobs {
  /** No job leaves automatically. */
  readonly stay: boolean;
  /** This member's own jobs do not leave automatically, but guests may. */
  readonly lstay: boolean;
  /** The member takes no guests. */
  readonly block: boolean;
  /** The member neither sends nor receives load gossip, so no job arrives or leaves for load. */
  readonly quiet: boolean;
  /** The member takes no guests while its load is at least this. 0 is no limit. */
  readonly loadLimit?: number;
}

/** The state of a node after boot. */
export const OPEN_KNOBS: Knobs = { stay: false, lstay: false, block: false, quiet: false };

/** No job arrives or leaves. */
export const CLOSED_KNOBS: Knobs = { stay: true, lstay: true, block: true, quiet: false };
