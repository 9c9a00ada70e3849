// The placement rules: which members can take a job, in which order they are tried, and what pins a job to its home.
import {
  type Abi,
  architectureObstacle,
  NO_CRIU_ON_32_BIT,
  type ProgramNeeds,
} from '../../../../common/model/cpu/architecture.ts';
import {
  isSameLayout,
  layoutText,
  missingFeatures,
  type XsaveLayout,
} from '../../../../common/model/cpu/cpu-compatibility.ts';
import type { LimitController } from '../../../../common/model/job/guest.ts';
import type { UnfollowedMount } from '../../../../common/model/job/guest-ops.ts';
import { type Cores, hasCores, type JobSpec } from '../../../../common/model/job/job-spec.ts';
import type { CpuBar, JobOptions } from '../../../job/core/job.ts';
import {
  canAdapt,
  type Cpu,
  cpuKind,
  type Finding,
  findingText,
  forbiddenCode,
} from '../../../../common/model/cpu/cpu-rules.ts';
import { isLock, obstacle, type Obstacle } from '../../../../common/model/obstacles/obstacle.ts';

/** A member that might host a job. */
export interface Candidate {
  readonly overlay: string;
  readonly name: string;
  readonly self: boolean;
  readonly abi?: Abi;
  /** The reason why it currently takes no guests, if any. A member always takes its own jobs. */
  readonly closed: string | undefined;
  /** The number of runnable processes, plus the jobs that are about to arrive. */
  readonly runnable: number;
  readonly cpus: number;
  readonly freeBytes: number;
  /** It is under memory pressure, so its load may look low because its processes are blocked. */
  readonly pressed?: boolean;
  readonly cpuFlags: readonly string[];
  readonly xsave: XsaveLayout;
  /** The reason why no job can migrate to or from it, such as a missing CRIU. */
  readonly immobile: string | undefined;
  /** The limits that it cannot enforce. */
  readonly unenforced?: readonly LimitController[] | undefined;
}

/** What a job requires of a host. */
export interface Need {
  readonly memoryBytes: number;
  /** The CPU features that the program may be using. Empty for a new job. */
  readonly cpuFlags: readonly string[];
  /** Those by which its libm has chosen. */
  readonly mathFlags?: readonly string[] | undefined;
  /** The XSAVE layout that the program is adapted to. It matters only if the job `moves`. */
  readonly xsave: XsaveLayout;
  /** Set if the job can be adapted to an unlike CPU. `code` is empty until it has been scanned. */
  readonly adapts?: { readonly home: Cpu; readonly code: readonly Finding[]; readonly barred: readonly CpuBar[] };
  /** The kinds of CPU to which a checkpoint was adapted. */
  readonly fitsCpus?: readonly string[];
  /** The job's limits. A member that cannot enforce one is tried after the others. */
  readonly limits?: readonly LimitController[];
  /** The CPUs that the job reserves. */
  readonly cores?: Cores | undefined;
  /** True for a migration, false for a start. */
  readonly moves: boolean;
  /** The program of a job that is about to start. */
  readonly program?: ProgramNeeds;
}

/** The reasons why the member cannot take the job. The list is empty if it can. */
export function placementObstacles(candidate: Candidate, need: Need): Obstacle[] {
  // The other reasons would only repeat these in terms of features and registers.
  const wrongKind = need.program && architectureObstacle(need.program, candidate);
  if (wrongKind !== undefined) return [wrongKind];
  if (need.moves && candidate.abi === 'i386') return criuObstacles({ ...candidate, immobile: NO_CRIU_ON_32_BIT });
  return [
    ...(candidate.closed !== undefined && !candidate.self
      ? [obstacle('closed', { node: candidate.name, setting: candidate.closed })]
      : []),
    ...cpuObstacles(candidate, need),
    ...coresObstacles(candidate, need.cores),
    ...(candidate.freeBytes < need.memoryBytes ? [lacksMemory(candidate, need)] : []),
    ...(need.moves ? criuObstacles(candidate) : []),
  ];
}

/** Why no job can migrate to or from the member, if that is so. */
export function criuObstacles(member: Pick<Candidate, 'name' | 'immobile'> | undefined): Obstacle[] {
  return member?.immobile === undefined ? [] : [obstacle('no-criu', { node: member.name, trouble: member.immobile })];
}

/** The reason why the member is too small for a job with this value of `--cores`, if it is. */
export function coresObstacles(member: Pick<Candidate, 'name' | 'cpus'>, cores: Cores | undefined): Obstacle[] {
  return hasCores(member, cores)
    ? []
    : [obstacle('cores', { node: member.name, wanted: `${cores}`, number: member.cpus })];
}

/** The reasons that concern the member's CPU. */
export function cpuObstacles(
  candidate: Pick<Candidate, 'name' | 'self' | 'cpuFlags' | 'xsave'>,
  need: Need,
): Obstacle[] {
  const { name } = candidate;
  const { adapts, fitsCpus } = need;
  if (adapts !== undefined && canAdapt(need, candidate)) {
    const bar = candidate.self ? undefined : adapts.barred.find(({ kind }) => kind === cpuKind(candidate));
    if (bar !== undefined) return [obstacle('cpu-failed', { node: name, cause: bar.cause })];
    const forbidden = adapts.code.length === 0 ? undefined : forbiddenCode(need, candidate, adapts.home);
    const found = adapts.code.find(({ trait }) => forbidden?.has(trait));
    if (found === undefined) return [];
    const difference = forbidden?.get(found.trait) ?? '';
    return [obstacle('cpu-code', { finding: findingText(found), node: name, difference })];
  }
  if (fitsCpus?.includes(cpuKind(candidate)) === true) return [];
  const missing = missingFeatures(need.cpuFlags, candidate.cpuFlags);
  return [
    ...(missing.length > 0 ? [obstacle('cpu-features', { node: name, features: missing.slice(0, 4).join(' ') })] : []),
    ...(need.moves && !isSameLayout(need.xsave, candidate.xsave) ? [differentLayout(candidate, need)] : []),
  ];
}

function differentLayout({ name, xsave }: Pick<Candidate, 'name' | 'xsave'>, need: Need): Obstacle {
  return obstacle('cpu-layout', { node: name, layout: layoutText(xsave), other: layoutText(need.xsave) });
}

function lacksMemory({ name, freeBytes }: Candidate, { memoryBytes }: Need): Obstacle {
  const mb = (bytes: number) => Math.round(bytes / 2 ** 20);
  return obstacle('memory', { node: name, wanted: mb(memoryBytes), free: mb(freeBytes) });
}

/**
 * The members that can take the job, ordered by runnable processes per CPU. Home wins a tie, because nothing has to be
 * transferred. Other ties are broken randomly, so that many homes do not choose the same member. Members that are under
 * memory pressure, are `distrusted` or cannot enforce the job's limits come last.
 */
export function bestCandidates(
  places: readonly Candidate[],
  need: Need,
  random: () => number,
  distrusted: (candidate: Candidate) => boolean = () => false,
): Candidate[] {
  return places
    .filter((candidate) => placementObstacles(candidate, need).length === 0)
    .map((candidate) => ({
      candidate,
      last: Number(candidate.pressed === true || distrusted(candidate) || ignoresLimits(candidate, need)),
      pressure: candidate.runnable / Math.max(1, candidate.cpus),
      tieBreak: candidate.self ? -1 : random(),
    }))
    .toSorted((a, b) => a.last - b.last || a.pressure - b.pressure || a.tieBreak - b.tieBreak)
    .map(({ candidate }) => candidate);
}

function ignoresLimits({ unenforced = [] }: Candidate, { limits = [] }: Need): boolean {
  return limits.some((limit) => unenforced.includes(limit));
}

/**
 * The reasons why a job cannot migrate. Every reason except the lock also makes it start at home.
 * @param used what the job uses that only home has
 */
export function pinnedObstacles(
  spec: Pick<JobSpec, 'user' | 'network'>,
  nomig: boolean,
  used: readonly Obstacle[],
): Obstacle[] {
  return [
    ...(spec.user.uid === 0 ? [obstacle('root')] : []),
    ...(spec.network === 'host' ? [obstacle('host-network')] : []),
    ...(nomig ? [obstacle('locked')] : []),
    ...used,
  ];
}

export function usesObstacle({ path, reason, isOptional }: UnfollowedMount): Obstacle {
  return isOptional ? obstacle('unlisted-mount', { path }) : obstacle('needs-home', { path, cause: reason });
}

/** Whether the job can never leave home, even if it is unlocked later. */
export function staysHome(pinned: readonly Obstacle[], where: JobOptions['where']): boolean {
  return !pinned.every(isLock) || (pinned.length > 0 && where === 'home');
}
