// The timeouts of a member's shutdown.

/** In milliseconds. Each timeout is longer than the steps that it waits for. */
export const LEAVE_TIMES = {
  /** For migrating the guests away. */
  guests: 30_000,
  /** For ending this member's own jobs afterwards, on the hosts that answer. */
  ownJobs: 10_000,
  /** For the whole shutdown, including killing the rest, SSDP byebye and releasing leases. The agent then exits. */
  agent: 55_000,
  /** The agent's supervisor (the shutdown script, systemd, or the respawn loop of a head) kills it. */
  killed: 60_000,
  /** The client that requested the shutdown stops waiting. */
  asked: 90_000,
} as const;
