// The placement rules: which members can take a job, in which order they are tried, and what pins a job to its home.
import { type Abi, architectureBlocker, type ProgramNeeds } from '../../../../common/model/cpu/architecture.ts';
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
export function placementBlockers(candidate: Candidate, need: Need): string[] {
  // The other reasons would only repeat these in terms of features and registers.
  const wrongKind = need.program && architectureBlocker(need.program, candidate);
  if (wrongKind !== undefined) return [wrongKind];
  if (need.moves && candidate.abi === 'i386') return [`${candidate.name} ${candidate.immobile}`];
  return [
    ...(candidate.closed !== undefined && !candidate.self ? [`${candidate.name} ${candidate.closed}`] : []),
    ...cpuBlockers(candidate, need),
    ...coresBlockers(candidate, need.cores),
    ...(candidate.freeBytes < need.memoryBytes ? [lacksMemory(candidate, need)] : []),
    ...(need.moves && candidate.immobile !== undefined ? [`${candidate.name} ${candidate.immobile}`] : []),
  ];
}

/** The reason why the member is too small for a job with this value of `--cores`, if it is. */
export function coresBlockers(member: Pick<Candidate, 'name' | 'cpus'>, cores: Cores | undefined): string[] {
  return hasCores(member, cores)
    ? []
    : [`not enough CPUs on ${member.name}: --cores reserves ${cores}, it has ${member.cpus}`];
}

/** The reasons that concern the member's CPU. */
export function cpuBlockers(candidate: Pick<Candidate, 'name' | 'self' | 'cpuFlags' | 'xsave'>, need: Need): string[] {
  const { name } = candidate;
  const { adapts, fitsCpus } = need;
  if (adapts !== undefined && canAdapt(need, candidate)) {
    const bar = candidate.self ? undefined : adapts.barred.find(({ kind }) => kind === cpuKind(candidate));
    if (bar !== undefined) return [`on a CPU like that of ${name}, ${bar.cause}`];
    const forbidden = adapts.code.length === 0 ? undefined : forbiddenCode(need, candidate, adapts.home);
    const found = adapts.code.find(({ trait }) => forbidden?.has(trait));
    return found === undefined ? [] : [`${findingText(found)}, and the CPU of ${name} ${forbidden?.get(found.trait)}`];
  }
  if (fitsCpus?.includes(cpuKind(candidate)) === true) return [];
  const missing = missingFeatures(need.cpuFlags, candidate.cpuFlags);
  return [
    ...(missing.length > 0 ? [`the CPU of ${name} lacks ${missing.slice(0, 4).join(' ')}`] : []),
    ...(need.moves && !isSameLayout(need.xsave, candidate.xsave) ? [differentLayout(candidate, need)] : []),
  ];
}

function differentLayout({ name, xsave }: Pick<Candidate, 'name' | 'xsave'>, need: Need): string {
  return `the XSAVE layout of ${name} (${layoutText(xsave)}) differs from the job's (${layoutText(need.xsave)})`;
}

function lacksMemory({ name, freeBytes }: Candidate, { memoryBytes }: Need): string {
  const mb = (bytes: number) => Math.round(bytes / 2 ** 20);
  return `not enough memory on ${name}: ${mb(memoryBytes)} MB are wanted, ${mb(freeBytes)} MB are free`;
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
    .filter((candidate) => placementBlockers(candidate, need).length === 0)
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

/** The pin reason of a job that is locked to its current host. Journals store this text, so it must not change. */
export const LOCKED = 'locked (--nomig, plumpos lock)';

/**
 * The reasons why a job cannot migrate. Every reason except LOCKED also makes it start at home.
 * @param used the mounts that the job uses and that are not served
 */
export function pinnedReasons(
  spec: Pick<JobSpec, 'user' | 'network'>,
  nomig: boolean,
  used: readonly UnfollowedMount[],
): string[] {
  return [
    ...(spec.user.uid === 0 ? ["root's programs stay at home"] : []),
    ...(spec.network === 'host' ? ['--net host: it uses the network of home itself'] : []),
    ...(nomig ? [LOCKED] : []),
    ...used.map(usesReason),
  ];
}

export function usesReason({ path, reason }: UnfollowedMount): string {
  return `it uses ${path}: ${reason}`;
}

/** Whether the job can never leave home, even if it is unlocked later. */
export function staysHome(pinned: readonly string[], where: JobOptions['where']): boolean {
  return pinned.some((reason) => reason !== LOCKED) || (pinned.length > 0 && where === 'home');
}
