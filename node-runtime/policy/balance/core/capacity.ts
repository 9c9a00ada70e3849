// Computes how many jobs a member accepts from a sender.
import type { AskReason } from '../../../common/model/member/load-message.ts';
import type { ClusterEstimate } from './load/cluster-estimate.ts';
import type { BalanceSettings } from './settings.ts';
import { betterOff, capacity, type CpuDemand } from './load/slowness.ts';

/** A request for capacity. */
export interface CapacityRequest {
  readonly reason: AskReason;
  readonly jobs: number;
  /** The CPU use of the heaviest job; 100 is one CPU. */
  readonly weight: number;
  readonly memoryMB: number;
  /** The sender's estimate of the cluster's mean load. The sender knows best which jobs have already left it. */
  readonly mean: number;
  /** True if this member is making an offer rather than answering a request. */
  readonly offered: boolean;
  /** The sender's CPU demand, including these jobs. */
  readonly from: CpuDemand;
}

/** The state of the member that would accept the jobs. */
export interface TargetCapacity {
  /** Its CPU demand, including reservations and arriving jobs. */
  readonly own: CpuDemand;
  readonly freeMB: number;
  /** The number of jobs that are reserved or arriving. */
  readonly incoming: number;
  readonly estimate: ClusterEstimate;
  /** Whether it knows a member that is clearly less loaded. */
  readonly betterKnown: boolean;
}

/** The fraction of a job that is ignored when a share is rounded, because the estimate is no more accurate. */
const ROUNDING = 0.25;

/** Returns how many of the requested jobs the member accepts and reserves capacity for. */
export function admissibleJobs(request: CapacityRequest, target: TargetCapacity, settings: BalanceSettings): number {
  if (!(request.weight > 0)) return 0;
  const memory = Math.floor((target.freeMB - settings.spareMB) / Math.max(1, request.memoryMB));
  const limit = Math.min(request.jobs, memory, settings.maxIncoming - target.incoming);
  if (limit <= 0) return 0;
  const share = shareOf(request, target, settings);
  // A home that starts a job compares all replies itself, and a sender that must evict a job needs any target.
  if (request.reason === 'start') return 1;
  if (request.reason === 'leave' || request.reason === 'memory') return Math.min(limit, Math.max(1, share));
  const fair = fairToBoth(request, target.own, limit, settings);
  if (share >= 1) return Math.min(fair, share);
  // The estimates may be wrong, because members can lie. A stuck sender gets capacity whenever both sides gain.
  if (request.reason === 'stuck') return Math.ceil(fair / 2);
  return target.betterKnown || request.offered ? 0 : Math.min(fair, 1);
}

/** Returns how many jobs bring this member up to the cluster's mean load. An idle CPU always accepts one. */
function shareOf(request: CapacityRequest, { own, estimate }: TargetCapacity, settings: BalanceSettings): number {
  const { weight } = request;
  const mean = Math.min(request.mean, estimate.mean);
  const times = delegation(request.from, own, { mean, members: estimate.members }, settings);
  const share = (times > 1 ? times * mean : Math.min(mean, estimate.minMean)) * capacity(own);
  const belowShare = Math.floor(Math.ceil(share / weight - ROUNDING) - own.work / weight);
  const idle = Math.floor((100 * own.cpus - own.work) / weight);
  return Math.max(belowShare, idle);
}

/**
 * Returns the multiple of its share that a target accepts. If a sender has so many jobs that handing out single shares
 * would take minutes, targets accept more and pass the surplus on. This lets thousands of members spread jobs that
 * started on one of them, at the price of a second migration for some. The result is 1 up to several hundred members.
 */
export function delegation(
  from: CpuDemand,
  to: CpuDemand,
  { mean, members }: Pick<ClusterEstimate, 'mean' | 'members'>,
  settings: BalanceSettings,
): number {
  const { askBytes, bytesPerSecond, gossipReserve, offersPerSecond, drainS, maxDelegation } = settings;
  const targetsPerSecond = (bytesPerSecond - gossipReserve) / askBytes + offersPerSecond;
  const excess = from.work - mean * capacity(from);
  // Towards the end the targets are nearly full, so assume that the remaining excess fills up half of them.
  const each = Math.min(mean * capacity(to), excess / (members / 2));
  const drained = targetsPerSecond * drainS * Math.max(100, each);
  return Math.min(maxDelegation, Math.max(1, excess / drained));
}

/** Returns the largest number of jobs for which the last one is still better off here. */
function fairToBoth(request: CapacityRequest, own: CpuDemand, limit: number, settings: BalanceSettings): number {
  let count = 0;
  const { from, weight } = request;
  while (count < limit) {
    const left = { ...from, work: from.work - count * weight };
    if (!betterOff(left, { ...own, work: own.work + count * weight }, weight, settings)) break;
    count++;
  }
  return count;
}
