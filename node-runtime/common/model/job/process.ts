// Ordinary processes and the `plumpos auto` switch, as the local API reports them to the tools.
import { boolean, choice, type Decoded, integer, list, object, optional, text } from '../../base/decoder.ts';

/** A process that is not a job, in `plumpos ps --all`. The fields are those of a job where they apply. */
export const decodeProcessView = object({
  pid: integer(1),
  uid: integer(),
  state: choice('plain'),
  /** The name of this member. */
  host: text(),
  moves: integer(),
  memoryBytes: integer(),
  cpuMs: integer(),
  /** Wall clock, ISO 8601. */
  started: text(),
  locked: boolean,
  /** Why the balancer leaves it alone even if it could migrate. */
  notAutomatic: optional(text()),
  argv: list(text()),
});
export type ProcessView = Decoded<typeof decodeProcessView>;

/** Whether the balancer may capture the processes of a user. */
export const decodeAutoView = object({ uid: integer(), on: boolean });
export type AutoView = Decoded<typeof decodeAutoView>;
