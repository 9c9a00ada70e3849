// Decides which jobs may leave a member, and in which order.
import type { JobHint } from '../../../../common/model/job/job.ts';
import type { AskReason, Handle } from '../../../../common/model/member/load-message.ts';
import type { BalanceSettings } from '../settings.ts';

/** A job, with its whole process tree, as its host's balancer sees it. Times are in ms on the member's clock. */
export interface JobFacts {
  readonly id: number;
  readonly home: Handle;
  /** Jobs of one home with the same user and program are taken for one batch. */
  readonly program?: string | undefined;
  /** Smoothed CPU use; 100 is one CPU (see `decayedUse`). */
  readonly weight: number;
  /** The CPUs that it has reserved with `--cores`. */
  readonly reservedCpus?: number | undefined;
  readonly memoryMB: number;
  /** The memory that the target needs during the migration: the job's own plus its images. */
  readonly needMB: number;
  readonly startedMs: number;
  /** When its last and its second-last migration ended, or -Infinity. */
  readonly movedMs: number;
  readonly movedBeforeMs: number;
  readonly hints: readonly JobHint[];
  /** The job cannot or must not migrate: `lock`, `--nomig`, or a cantmove reason. */
  readonly pinned: boolean;
  /** A migration failed recently, so the job stays unless its host leaves or runs out of memory. */
  readonly resting: boolean;
  /** When its terminal was last used, or -Infinity. */
  readonly ttyMs: number;
  /** The members that `--only` and `--not` allow. Undefined allows all. */
  readonly mayBeOn: ((member: Handle) => boolean) | undefined;
}

/** A job that uses less CPU than this (100 is one CPU) waits for something else, and does not migrate for load. */
export const MIN_WEIGHT = 25;

/** A smaller job frees less memory than CRIU needs to migrate it. */
const MIN_FREED_MB = 8;

/** Returns whether the job may leave its host now. Only migrations for load are subject to delays and hints. */
export function mayLeave(job: JobFacts, reason: AskReason, now: number, settings: BalanceSettings): boolean {
  if (job.pinned) return false;
  if (reason !== 'load') return true;
  if (job.resting || job.weight < MIN_WEIGHT || job.hints.includes('iojob')) return false;
  if (now - job.ttyMs < settings.interactiveMs) return false;
  if (now - job.startedMs < settings.residencyStartMs || now - job.movedMs < settings.residencyMoveMs) return false;
  return now - job.movedBeforeMs >= settings.hopWindowMs;
}

/**
 * Returns up to `limit` jobs that may leave, best first. Jobs that never migrated are preferred, then those that gain
 * most for the cost (CPU use times age, divided by memory). It makes one pass, because a member can have thousands.
 */
export function chooseJobs(
  jobs: Iterable<JobFacts>,
  reason: AskReason,
  limit: number,
  now: number,
  settings: BalanceSettings,
): JobFacts[] {
  const movable: { readonly job: JobFacts; readonly worth: number }[] = [];
  for (const job of jobs) {
    if (!mayLeave(job, reason, now, settings)) continue;
    movable.push({ job, worth: priorityOf(job, now) });
    // With this many candidates, looking at the rest would hardly improve the choice.
    if (movable.length >= 2 * limit + 64) break;
  }
  movable.sort((a, b) => b.worth - a.worth || a.job.id - b.job.id);
  return movable.slice(0, limit).map(({ job }) => job);
}

function priorityOf(job: JobFacts, now: number): number {
  const age = Math.max(1000, now - job.startedMs);
  const worth = (job.weight * age) / (16 + job.memoryMB);
  return job.movedMs === Number.NEGATIVE_INFINITY ? worth : worth / 1000;
}

/** Returns whether the job may leave and is large enough to relieve memory pressure. */
export function relieves(job: JobFacts, now: number, settings: BalanceSettings): boolean {
  return job.memoryMB >= MIN_FREED_MB && mayLeave(job, 'memory', now, settings);
}

/**
 * Returns the job to evict under memory pressure: the smallest that frees `shortMB`, otherwise the largest. This
 * home's own jobs are chosen only if no guest can leave, and very small jobs never.
 */
export function bestFitting(
  jobs: Iterable<JobFacts>,
  self: Handle,
  shortMB: number,
  now: number,
  settings: BalanceSettings,
): JobFacts | undefined {
  const movable = [...jobs].filter((job) => relieves(job, now, settings));
  const guests = movable.filter((job) => job.home !== self);
  const candidates = guests.length > 0 ? guests : movable;
  const enough = candidates.filter((job) => job.memoryMB >= shortMB);
  const bySize = (a: JobFacts, b: JobFacts) => a.memoryMB - b.memoryMB || a.id - b.id;
  return enough.toSorted(bySize)[0] ?? candidates.toSorted(bySize).at(-1);
}
