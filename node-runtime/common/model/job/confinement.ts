// A user's list of `plumpos confine`, as the local HTTP API, her stored list and her checkpoints have it.
import { boolean, type Decoded, integer, list, object, optional, text } from '../../base/decoder.ts';
import { MAX_LISTED } from './listed-mounts.ts';

/** An absolute path without empty names, `.` or `..`. */
const paths = list(text({ max: 4096, pattern: /^\/$|^(?:\/(?!\.\.?(?:\/|$))[^/\0]+)+$/ }), MAX_LISTED);
const LISTS = { write: paths, read: paths, hide: paths };

export const decodeConfinement = object(LISTS);
export type Confinement = Decoded<typeof decodeConfinement>;

/** What a user without a list has changed of the default rules. */
export const decodeExceptions = object({ allow: paths, hide: paths });
export type Exceptions = Decoded<typeof decodeExceptions>;

/** The body of `POST /v1/confinement`. A path leaves its other list when it is added to one. */
export const decodeConfinementChange = object({
  write: optional(paths),
  read: optional(paths),
  hide: optional(paths),
  allow: optional(paths),
  remove: optional(paths),
  off: optional(boolean),
});
export type ConfinementChange = Decoded<typeof decodeConfinementChange>;

export const decodeConfinementView = object({
  confined: boolean,
  ...LISTS,
  /** Unless she is confined, this and `hide` are her exceptions to the default rules. */
  allow: paths,
  /** Where home keeps the jobs' own /tmp, /var/tmp and ~/.cache. */
  privateDirectory: text(),
  /** The PIDs of the caller's jobs that have the rights from before the last change. */
  earlierJobs: list(integer(1)),
});
export type ConfinementView = Decoded<typeof decodeConfinementView>;

/** What a job could not reach at home, or was refused there. */
export interface Refusals {
  readonly texts: readonly string[];
  /** That may have changed its result. */
  readonly failsJob: boolean;
  /** Possible causes, which matter only if the program has failed. */
  readonly hints: readonly string[];
}
