// The roles of members in a pool, and the settings that limit a member's guests. See docs/reference/operating.md.
import { choice, integer, optional } from '../../base/decoder.ts';
import { decodeHours, decodeZone } from './hours.ts';

/** The valid values of `plumpos.role=` and `plumpos ctl role`. */
export const ROLES = ['single', 'server', 'half-duplex', 'adaptive', 'off'] as const;
export type Role = (typeof ROLES)[number];

export const ROLE_MEANINGS: Readonly<Record<Role, string>> = {
  single: 'takes guests, and its own jobs run anywhere',
  server: 'takes guests, and its own jobs run only on servers',
  'half-duplex': 'takes no guests, and its own jobs run anywhere',
  adaptive: 'takes guests only while its owner does not need it',
  off: 'takes no guests, and its own jobs stay at home',
};

/** The smallest and the largest value of each numeric setting. */
export const POOL_RANGES = { idleSeconds: [0, 86_400], loadLimit: [0, 1_000_000], cpuLimit: [1, 100] } as const;

/** The fields that the stored settings and the settings of `plumpos ctl --on` have in common. */
export const POOL_FIELDS = {
  role: optional(choice(...ROLES)),
  /** The hours in which an adaptive member takes guests, and their time zone. */
  hours: optional(decodeHours),
  zone: optional(decodeZone),
  /** How long keyboard and mouse must be idle before an adaptive member takes guests. 0 ignores them. */
  idleSeconds: optional(integer(...POOL_RANGES.idleSeconds)),
  /** No guest arrives while the member's load is at least this. 0 is no limit. */
  loadLimit: optional(integer(...POOL_RANGES.loadLimit)),
  /** The percentage of the member's CPU time that all guests together may use. */
  cpuLimit: optional(integer(...POOL_RANGES.cpuLimit)),
};

export const POOL_DEFAULTS = { hours: 'any', idleSeconds: 300, loadLimit: 0, cpuLimit: 100 } as const;

/**
 * Returns why the role of a job's home keeps the job from a member, as a phrase that follows that member's name.
 * The roles are those of the gossip, and undefined for a member that is not known.
 * @param hostRole the role of a member other than the home
 */
export function homeRoleBlocker(homeRole: string | undefined, hostRole: string | undefined): string | undefined {
  if (homeRole === 'off') return 'gets no jobs from this home, whose role is off';
  if (homeRole === 'server' && hostRole !== 'server')
    return 'is not a server, and the jobs of a server stay on servers';
  return undefined;
}
