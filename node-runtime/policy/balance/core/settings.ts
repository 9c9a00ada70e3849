// The tuning constants of the balancer. docs/internals/balancer.md lists their sources.

export interface BalanceSettings {
  /** The interval at which a member measures its load and gossips to one random member. */
  readonly periodMs: number;
  /** The interval between checks while a member has jobs to offload. */
  readonly senderMs: number;
  /** Entries per push or pull. They must fit in one datagram. */
  readonly entriesPerMessage: number;
  /** Older entries are neither used nor forwarded. */
  readonly maxAgeMs: number;
  /** In an idle cluster, a member gossips once in this many periods, and an idle member's entry lasts as much longer. */
  readonly restPeriods: number;
  /** The rate and burst limits for all load messages that a member sends, including headers. */
  readonly bytesPerSecond: number;
  readonly burstBytes: number;
  /** The part of the byte budget that requests and grants must leave for gossip. */
  readonly gossipReserve: number;
  /** The size of a request, including headers. */
  readonly askBytes: number;
  /** A job's weight is multiplied by this at the target (MOSIX: 130 %), so that it does not migrate straight back. */
  readonly margin: number;
  /** A job's slowness must fall by at least this factor, because a gain of a few percent is noise. */
  readonly minGain: number;
  /** The minimum time before a job may migrate: after its start, and after each migration. */
  readonly residencyStartMs: number;
  readonly residencyMoveMs: number;
  /** A job that shares its CPU is expected to live for at least this many more seconds. */
  readonly minHorizonS: number;
  /** Concurrent outgoing migrations: `outgoing` or this share of the jobs, whichever is more, up to `maxOutgoing`. */
  readonly outgoing: number;
  readonly outgoingShare: number;
  readonly maxOutgoing: number;
  /** No further migration begins while the images in flight need the link for this many seconds. */
  readonly maxTransferS: number;
  /** The maximum number of reserved and arriving jobs on one member. */
  readonly maxIncoming: number;
  /** The number of best known and of random members that are asked in one round. */
  readonly askBest: number;
  readonly askRandom: number;
  /** The timeout for the replies of a round. */
  readonly roundMs: number;
  /** An unused reservation expires after this time. */
  readonly reserveMs: number;
  /** A request for slots stands at a member for this long, unless the home repeats it. */
  readonly standingMs: number;
  /** If none of a user's queued jobs has started for this long, one starts without a slot. */
  readonly stallMs: number;
  /** The memory per job that an offer reserves. Larger jobs need a request. */
  readonly offeredMB: number;
  /** The total rate of offers that a crowded member should receive. */
  readonly offersPerSecond: number;
  /** The seconds in which a member should shed its excess. If it cannot, targets accept more than their share. */
  readonly drainS: number;
  /** The maximum multiple of its share that a target accepts in that case. */
  readonly maxDelegation: number;
  /** The first and the longest backoff for a member that does not honour its advertised capacity. */
  readonly distrustMs: number;
  readonly maxDistrustMs: number;
  /** A job migrates for load at most twice in this time. */
  readonly hopWindowMs: number;
  /** A job whose terminal was used this recently is interactive and does not migrate for load. */
  readonly interactiveMs: number;
  /** The memory pressure (PSI `some`, percent) at which a guest is evicted, and the MB a target keeps free. */
  readonly pressedPercent: number;
  readonly spareMB: number;
}

/** The defaults for a LAN of PCs. The agent overrides a few of them in member-balance.ts. */
export const BALANCE: BalanceSettings = {
  periodMs: 1000,
  senderMs: 250,
  entriesPerMessage: 32,
  maxAgeMs: 10_000,
  restPeriods: 1,
  bytesPerSecond: 4400,
  burstBytes: 4400,
  gossipReserve: 1900,
  askBytes: 96,
  margin: 1.3,
  minGain: 1.1,
  residencyStartMs: 1000,
  residencyMoveMs: 10_000,
  minHorizonS: 10,
  outgoing: 8,
  outgoingShare: 1 / 4,
  maxOutgoing: 2048,
  maxTransferS: 2,
  maxIncoming: 32,
  askBest: 2,
  askRandom: 2,
  roundMs: 25,
  reserveMs: 5000,
  standingMs: 15_000,
  stallMs: 30_000,
  offeredMB: 64,
  offersPerSecond: 28,
  drainS: 8,
  maxDelegation: 8,
  distrustMs: 5000,
  maxDistrustMs: 300_000,
  hopWindowMs: 60_000,
  interactiveMs: 60_000,
  pressedPercent: 10,
  spareMB: 32,
};
