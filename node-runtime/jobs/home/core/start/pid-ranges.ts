// Chooses the PID from which a job's new processes and threads count. See docs/internals/pids.md.
import type { Job } from '../../../job/core/job.ts';
import { MAX_PID } from '../../../../common/model/job/job-spec.ts';
import { isLiving, type NodeView } from '../../../../common/model/member/member.ts';

/** The PIDs of home's own processes. */
export interface OwnPids {
  /** `kernel.pid_max` */
  readonly max: number;
  /** The PID that the kernel has handed out last. */
  readonly last: number;
  readonly inUse: readonly number[];
}

export interface PidSpace {
  own(): OwnPids;
  /** The position in the sequence of starts. It outlives the agent, and is random after a boot. */
  position: number;
}

type PidUser = Pick<Job, 'restoredPids'> & { readonly spec: Pick<Job['spec'], 'firstPid'> };
type Member = Pick<NodeView, 'state' | 'criu' | 'pidMax' | 'self'>;

/**
 * The step from one start to the next. It is odd, so that the low bits repeat as late as possible. Modulo 2^22, 2^16
 * and 2^15, any n consecutive starts are at least a sixth of the ideal distance, modulus / n, apart.
 */
const STRIDE = 1_153_959;
/** A job without a range counts from 2, and a counter that reaches `pid_max` continues at 300. */
const MIN_START = 1000;
/** The kernel's default `pid_max`. No other member shrinks the ranges further. */
const DEFAULT_PID_MAX = 32_768;
const MAX_CANDIDATES = 64;
/** The parts of all PIDs before and after home's own counter in which no range starts. */
const OWN_WINDOW = { behind: 1 / 32, ahead: 1 / 8 } as const;
/** A start keeps this part of the average distance between the PIDs that it avoids. */
const CLEARANCE = { fromRanges: 1 / 6, fromProcesses: 1 / 32 } as const;
/** Fewer PIDs count as this many, or a single one would rule out a third of the starts. */
const MIN_AVOIDED = 16;
/** A job that uses no more than this part of all PIDs leaves the ranges of the last 2,700 jobs alone. */
const REUSE_SHARE = 1 / 16_384;

/**
 * Takes the next start of the sequence that is clear of other PIDs, or else the best of those that it has tried.
 * @param jobs those that may have processes
 */
export function takePidRange(space: PidSpace, jobs: readonly PidUser[], members: readonly Member[]): number {
  const own = space.own();
  const limit = Math.min(own.max, Math.max(DEFAULT_PID_MAX, lowestPidMax(members)));
  const modulus = 2 ** Math.ceil(Math.log2(limit));
  // A host with a higher `pid_max` counts past the limit, so the last range needs room too.
  const maxStart = limit - Math.min(limit / 4, DEFAULT_PID_MAX);
  const ranges = jobs.flatMap(({ spec }) => spec.firstPid ?? []);
  const processes = [...own.inUse, ...jobs.flatMap(({ restoredPids = [] }) => restoredPids)];
  let best = { start: MIN_START, score: -1 };
  let { position } = space;
  for (let tried = 0; tried < MAX_CANDIDATES && best.score < 1; tried++) {
    position = (position + STRIDE) % MAX_PID;
    const start = position % modulus;
    if (start < MIN_START || start >= maxStart || isNearOwnCounter(start, own, limit)) continue;
    const score = Math.min(
      relativeDistance(start, ranges, limit) / CLEARANCE.fromRanges,
      relativeDistance(start, processes, limit) / CLEARANCE.fromProcesses,
    );
    if (score > best.score) best = { start, score };
  }
  space.position = position;
  return best.start;
}

/** Whether the PIDs of a further command would still lie far from those of other jobs, on any member. */
export function hasPidsLeft({ spec, host }: Job, lastPid: number, members: readonly NodeView[]): boolean {
  const involved = members.filter(({ self, overlay }) => self || overlay === host);
  const limit = Math.min(lowestPidMax(members), ...involved.map(({ pidMax = DEFAULT_PID_MAX }) => pidMax));
  const used = lastPid + 1 - (spec.firstPid ?? 0);
  return used >= 0 && used < limit * REUSE_SHARE;
}

/** A member that restores no jobs does not count, because it shortens the start of a new job by itself. */
function lowestPidMax(members: readonly Member[]): number {
  const targets = members.filter((member) => !member.self && isLiving(member) && member.criu !== '');
  return Math.min(...targets.map(({ pidMax = MAX_PID }) => pidMax));
}

function isNearOwnCounter(start: number, { last, max }: OwnPids, limit: number): boolean {
  const ahead = (start - (last % max) + max) % max;
  return ahead < limit * OWN_WINDOW.ahead || max - ahead < limit * OWN_WINDOW.behind;
}

/** The distance to the nearest of the PIDs, as a part of their average distance from each other. */
function relativeDistance(start: number, pids: readonly number[], limit: number): number {
  const nearest = pids.reduce((min, pid) => Math.min(min, Math.abs(pid - start)), limit);
  return (nearest * Math.max(pids.length, MIN_AVOIDED)) / limit;
}
