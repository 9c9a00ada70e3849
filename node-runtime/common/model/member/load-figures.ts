// The load of a member, as members report it to each other and as the tools show it.
import { boolean, type Decoded, integer, object, optional } from '../../base/decoder.ts';
import { decodeCoreLayout, MAX_SPEED, STANDARD_SPEED } from '../cpu/speed.ts';

/** The limits of the fields in gossip also apply to RPC replies. */
const MAX_INT32 = 2 ** 31 - 1;
const MAX_CPUS = 65_535;

/** The load that a member reports, both in gossip and on request. */
export const decodeLoadFigures = object({
  /** CPU demand, where 100 is one CPU-bound process. */
  work: integer(0, MAX_INT32),
  /** Speed of one CPU, where 10 000 is the reference. */
  speed: integer(1, MAX_SPEED),
  cpus: integer(1, MAX_CPUS),
  /** Missing if all CPUs are alike. */
  layout: optional(decodeCoreLayout),
  /** Memory available to a new job, in MB. */
  freeMB: integer(0, MAX_INT32),
  /** The member accepts no guests. */
  blocked: boolean,
  /** The member is under memory pressure. */
  pressed: boolean,
  /** Memory that is not even used as a cache, in MB. Gossip does not carry it. */
  unusedMB: optional(integer(0, MAX_INT32)),
});
export type LoadFigures = Decoded<typeof decodeLoadFigures>;

/** Rescales a load for `setyard`, so that 100 is one CPU-bound process per CPU of the speed `yard`. */
export function loadByYard(load: number, yard: number): number {
  return Math.round((load * yard) / STANDARD_SPEED);
}

/** The load of a member as tools see it; part of `plumpos nodes --json`. */
export interface NodeLoad {
  /** openMosix's load: 100 = one CPU-bound process per CPU of standard speed. */
  readonly load: number;
  /** CPU demand as a percentage of the member's CPUs, at most 100. */
  readonly utilisation: number;
  /** Speed of one CPU, where 10 000 is the reference. */
  readonly speed: number;
  /** Its physical cores, and the speed of a job that has the fastest of them to itself. */
  readonly cores: number;
  readonly coreSpeed: number;
  /** Memory available to a new job, in MB. */
  readonly freeMB: number;
  /** Memory that is not even used as a cache, in MB. It is known only if the member was asked directly. */
  readonly unusedMB?: number;
  /** The member accepts no guests. */
  readonly blocked: boolean;
  /** The member is under memory pressure. */
  readonly pressed: boolean;
  /** Age of these figures. */
  readonly loadAgeMs: number;
}
