// The tuning parameters of the membership protocol.

/**
 * Times are in milliseconds. The formulas come from SWIM (Das, Gupta, Motivala 2002) and Lifeguard (Dadgar, Phillips,
 * Currey 2017). The values are the LAN defaults of HashiCorp's memberlist, except where noted.
 */
export interface Settings {
  /** One member is probed per period. A crashed member is first probed after e/(e−1) ≈ 1.6 periods on average. */
  readonly periodMs: number;
  /** The timeout of a direct probe, after which indirect probes start (memberlist: 500 ms). */
  readonly probeTimeoutMs: number;
  /** The number of members that are asked to probe indirectly (SWIM's k). */
  readonly indirectProbes: number;
  /**
   * The minimum suspicion timeout is mult · max(1, log10 n) periods. We use 3 instead of memberlist's 4, because other
   * members probe a suspect at once and so confirm in time. In simulations where every member stalls for up to 2.5 s at
   * a time, no member is falsely declared dead.
   */
  readonly suspicionMult: number;
  /** The timeout of an unconfirmed suspicion, as a multiple of the minimum (Lifeguard's β is 6). */
  readonly suspicionMaxMult: number;
  /**
   * The number of independent confirmations that reduce the timeout to the minimum (Lifeguard's K; memberlist: mult −
   * 2).
   */
  readonly confirmations: number;
  /** While updates are queued, they are sent at this interval to `gossipFanout` random members. */
  readonly gossipMs: number;
  readonly gossipFanout: number;
  /** An update is sent mult · ⌈log10(n + 1)⌉ times. memberlist's 4 sometimes misses one of eight members. */
  readonly retransmitMult: number;
  /**
   * The interval of the push-pull sync with a random member. Above 32 members it is multiplied by ⌈log2 n − log2 32⌉ +
   * 1, as in memberlist.
   */
  readonly syncMs: number;
  /** The interval for contacting dead members and announced ones that never answered, which heals partitions. */
  readonly recontactMs: number;
  /** The maximum number of such contacts per period. */
  readonly recontactsPerPeriod: number;
  /** How long dead and departed members stay in the list. */
  readonly keepGoneMs: number;
  /** A timer that fires later than this shows that this member itself was suspended or starved of CPU. */
  readonly lateMs: number;
  /** The maximum local health score. Probe timeouts are multiplied by (score + 1) (Lifeguard's S = 8). */
  readonly healthMax: number;
}

/** The settings for a LAN of PCs. */
export const LAN: Settings = {
  periodMs: 1000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  suspicionMult: 3,
  suspicionMaxMult: 4,
  confirmations: 2,
  gossipMs: 200,
  gossipFanout: 3,
  retransmitMult: 6,
  syncMs: 30_000,
  recontactMs: 5000,
  recontactsPerPeriod: 16,
  keepGoneMs: 3_600_000,
  lateMs: 250,
  healthMax: 8,
};
