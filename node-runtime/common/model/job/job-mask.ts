// The mask that restricts the members on which a job may run.
import { boolean, type Decoded, integer, list, object } from '../../base/decoder.ts';

/**
 * A mask in the form of openMosix's migfilter, migpolicy and mignodes. It stores member numbers, because a member
 * keeps its number across a reboot but gets a new key.
 */
export const decodeJobMask = object({
  /** migfilter: whether the mask applies. */
  filter: boolean,
  /** migpolicy: true allows only the listed members, and false allows all others. */
  allow: boolean,
  /** mignodes; 0 is a member without a number. */
  nodes: list(integer(0, 65_535), 4096),
});
export type JobMask = Decoded<typeof decodeJobMask>;

/** The default mask, which allows every member. */
export const NO_MASK: JobMask = { filter: false, allow: false, nodes: [] };
