// What the hosts of a user's jobs have cost home's link, as the local HTTP API has it.
import { bytes, type Decoded, integer, list, object, optional } from '../../base/decoder.ts';

/** Home keeps the paths of this many opens, each in a record of this size. */
export const TRAFFIC_SAMPLES = 64;
export const TRAFFIC_SAMPLE_BYTES = 512;

/** The answer to `GET /v1/file-traffic`. The counters grow until home's agent stops. */
export const decodeFileTraffic = object({
  /** What home has sent, after compression. */
  bytes: integer(),
  /** The requests for which a job has waited. */
  roundTrips: integer(),
  /** Those requests times the link's shortest delay. */
  delayMs: integer(),
  /** For how long the link was busy with file data of any host. */
  busyMs: integer(),
  /** The opens for reading that went home. Those of installed software do not. */
  opens: integer(),
  /** For how long the agent's main thread has worked, for all users. */
  agentBusyMs: optional(integer()),
  /** Some of the last of those opens, each with the value of `opens` at that time. */
  samples: list(object({ open: integer(), path: bytes(TRAFFIC_SAMPLE_BYTES) }), TRAFFIC_SAMPLES),
});
export type FileTraffic = Decoded<typeof decodeFileTraffic>;
