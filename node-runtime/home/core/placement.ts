import { isSameLayout, layoutText, missingFeatures, type XsaveLayout } from '../../model/cpu-compatibility.ts';
import type { UnfollowedMount } from '../../model/guest-ops.ts';
import type { JobSpec } from '../../model/job-spec.ts';
import type { JobOptions } from '../../job/core/job.ts';

/** A member as a place for jobs. */
export interface Candidate {
  readonly overlay: string;
  readonly name: string;
  readonly self: boolean;
  /** Why it takes no guests now; undefined when it does. Its own jobs it always takes. */
  readonly closed: string | undefined;
  /** Processes that run or want to, those on their way there included. */
  readonly runnable: number;
  readonly cpus: number;
  readonly freeBytes: number;
  /** It is short of memory: its processes may not even want to run. */
  readonly pressed?: boolean;
  readonly cpuFlags: readonly string[];
  readonly xsave: XsaveLayout;
  /** Why nothing can be moved to or from it (no CRIU …); undefined when it can. */
  readonly immobile: string | undefined;
}

/** What is looked for. */
export interface Need {
  readonly memoryBytes: number;
  /** CPU features the program may have seen; none yet when it is to be started. */
  readonly cpuFlags: readonly string[];
  /** The XSAVE layout with which the program started. It matters only if the job `moves`. */
  readonly xsave: XsaveLayout;
  /** It runs already, somewhere else. */
  readonly moves: boolean;
}

/** Why a job cannot be on this member, in the old words; empty when it can. */
export function placementBlockers(place: Candidate, need: Need): string[] {
  const missing = missingFeatures(need.cpuFlags, place.cpuFlags);
  return [
    ...(place.closed !== undefined && !place.self ? [`${place.name} ${place.closed}`] : []),
    ...(missing.length > 0 ? [`the CPU of ${place.name} lacks ${missing.slice(0, 4).join(' ')}`] : []),
    ...(need.moves && !isSameLayout(need.xsave, place.xsave) ? [differentLayout(place, need)] : []),
    ...(place.freeBytes < need.memoryBytes ? [lacksMemory(place, need)] : []),
    ...(need.moves && place.immobile !== undefined ? [`${place.name} ${place.immobile}`] : []),
  ];
}

function differentLayout({ name, xsave }: Candidate, need: Need): string {
  return `the XSAVE layout of ${name} (${layoutText(xsave)}) differs from the job's (${layoutText(need.xsave)})`;
}

function lacksMemory({ name, freeBytes }: Candidate, { memoryBytes }: Need): string {
  const mb = (bytes: number) => Math.round(bytes / 2 ** 20);
  return `not enough memory on ${name}: ${mb(memoryBytes)} MB are wanted, ${mb(freeBytes)} MB are free`;
}

/**
 * Places that can take the job, best first: the fewest runnable jobs per CPU. Among equals home comes first (nothing has
 * to travel), then chance, so that many homes do not choose the same member. Those short of memory, and those `distrusted`, come last.
 */
export function bestCandidates(
  places: readonly Candidate[],
  need: Need,
  random: () => number,
  distrusted: (place: Candidate) => boolean = () => false,
): Candidate[] {
  return places
    .filter((place) => placementBlockers(place, need).length === 0)
    .map((place) => ({
      place,
      last: Number(place.pressed === true || distrusted(place)),
      pressure: place.runnable / Math.max(1, place.cpus),
      chance: place.self ? -1 : random(),
    }))
    .toSorted((a, b) => a.last - b.last || a.pressure - b.pressure || a.chance - b.chance)
    .map(({ place }) => place);
}

/** NFS carries the primary group and at most this many others (AUTH_SYS, RFC 5531 appendix A). */
const MAX_GROUPS = 16;

/**
 * The user with a list of groups that NFS can carry, if there is one. A login repeats the primary group in the list,
 * and Linux sends only the first 16 entries. The repetition is dropped if it would push out another group.
 */
export function withGroupsForNfs(user: JobSpec['user']): JobSpec['user'] {
  const others = [...new Set(user.groups)].filter((group) => group !== user.gid);
  return user.groups.length > MAX_GROUPS && others.length <= MAX_GROUPS ? { ...user, groups: others } : user;
}

/** What was asked for: where it is, there it stays. */
export const LOCKED = 'locked (--nomig, plumpos lock)';

/**
 * Why a job stays where it is started, which is at home unless it is only locked; empty when it may move.
 * @param used mounts no other member has that it stands on
 */
export function pinnedReasons(
  spec: Pick<JobSpec, 'user' | 'network'>,
  nomig: boolean,
  used: readonly UnfollowedMount[],
): string[] {
  const groups = new Set([spec.user.gid, ...spec.user.groups]).size - 1;
  return [
    ...(spec.user.uid === 0 ? ["root's programs stay at home"] : []),
    ...(spec.network === 'host' ? ['--net host: it uses the network of home itself'] : []),
    ...(nomig ? [LOCKED] : []),
    ...(groups > MAX_GROUPS ? [`its user is in ${groups} supplementary groups: NFS carries ${MAX_GROUPS}`] : []),
    ...used.map(({ path, reason }) => `it uses ${path}: ${reason}`),
  ];
}

/** Whether a job is at home for good, of all that pins it. */
export function staysHome(pinned: readonly string[], where: JobOptions['where']): boolean {
  return pinned.some((reason) => reason !== LOCKED) || (pinned.length > 0 && where === 'home');
}
