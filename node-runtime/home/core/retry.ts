// Retries the local operations that a job cannot do without: its route, its relay entry and its file access.
import { sleep } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { HomeContext } from './home-context.ts';
import type { Job } from '../../job/core/job.ts';

const RETRY_DELAY_MS = 1000;

/**
 * Repeats an operation until it succeeds, because a local tool may fail temporarily (no memory, a full /run). Only the
 * first failure is reported as an event.
 * @throws if the agent stops
 */
export async function retryForever(home: HomeContext, operation: () => Promise<void>): Promise<void> {
  for (let reported = false; ; reported = true) {
    try {
      await operation();
      return;
    } catch (error) {
      home.stop.throwIfAborted();
      if (!reported) home.event('job.trouble', messageOf(error));
      await sleep(home.clock, RETRY_DELAY_MS, home.stop);
    }
  }
}

/** Like {@link retryForever}, but waits only for the first attempt. */
export async function tryThenRetryInBackground(home: HomeContext, operation: () => Promise<void>): Promise<void> {
  try {
    await operation();
  } catch (error) {
    home.event('job.trouble', messageOf(error));
    void retryForever(home, operation).catch(() => {});
  }
}

/** Points the relay at the job's host. An ended job is skipped, so that its final entry is not overwritten. */
export function connect(home: HomeContext, job: Job): Promise<void> {
  return tryThenRetryInBackground(home, () => (job.end === undefined ? home.relay.connect(job) : Promise.resolve()));
}
