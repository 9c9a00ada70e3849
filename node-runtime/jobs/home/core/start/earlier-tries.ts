// Keeps a new try at a batch's job from starting while an earlier one may still write.
import { pollUntil } from '../../../../common/base/poll-until.ts';
import { awaitedTermination, type Job } from '../../../job/core/job.ts';
import { hasEnded, isOwnedByHost } from '../../../job/core/job-state.ts';
import type { Uses } from '../home-parts.ts';
import type { StartRequest } from './new-job.ts';

export type TriesDeps = Uses<'clock' | 'table' | 'staleCopies' | 'liveness' | 'isSilent'>;

const POLL_INTERVAL_MS = 500;

/**
 * The request also waits for the end of a live try whose host is silent, or has yet to get a terminating signal.
 * @returns undefined if the request need not wait
 */
export function awaitEarlierTries(home: TriesDeps, request: StartRequest): Promise<unknown> | undefined {
  if (!mustAwaitEarlierTries(home, request)) return undefined;
  const awaited = new Set<string>();
  const isOver = () => {
    for (const job of triesAt(home, request).filter((each) => isCutOff(home, each))) {
      const host = home.liveness.name(job.host);
      if (!isEnding(job) && !awaited.has(job.id))
        request.onWarning?.(
          `a job waits for its earlier try on ${host}, which does not answer; 'plumpos forget ${job.deputy.pid}' gives that try up`,
        );
      awaited.add(job.id);
    }
    return !triesAt(home, request).some((job) => (awaited.has(job.id) && !hasEnded(job)) || mayWrite(home, job));
  };
  return pollUntil(isOver, { clock: home.clock, intervalMs: POLL_INTERVAL_MS, signal: request.withdrawn });
}

export function mustAwaitEarlierTries(home: TriesDeps, request: StartRequest): boolean {
  return triesAt(home, request).some((job) => isCutOff(home, job) || mayWrite(home, job));
}

function isEnding(job: Job): boolean {
  return awaitedTermination(job) !== undefined;
}

function isCutOff(home: TriesDeps, job: Job): boolean {
  return isOwnedByHost(job) && (isEnding(job) || home.isSilent(job.host));
}

function mayWrite({ staleCopies }: TriesDeps, job: Job): boolean {
  return job.staleCopies.some((copy) => staleCopies.mayStillWrite(job, copy));
}

function triesAt({ table }: TriesDeps, { options: { task }, spec }: StartRequest): Job[] {
  if (task === undefined) return [];
  return table.all().filter((job) => job.options.task?.key === task.key && job.spec.user.uid === spec.user.uid);
}
