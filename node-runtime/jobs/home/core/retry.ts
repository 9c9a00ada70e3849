// Retries the local operations that a job cannot do without: its route, its relay entry and its file access.
import { sleep } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { HomeDeps } from './home-deps.ts';

export type RetryDeps = Pick<HomeDeps, 'clock' | 'stop' | 'event'>;

const RETRY_DELAY_MS = 1000;

/**
 * Repeats an operation until it succeeds, because a local tool may fail temporarily (no memory, a full /run). Only the
 * first failure is reported as an event.
 * @throws if the agent stops
 */
export async function retryForever(home: RetryDeps, operation: () => Promise<void>): Promise<void> {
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
export async function tryThenRetryInBackground(home: RetryDeps, operation: () => Promise<void>): Promise<void> {
  try {
    await operation();
  } catch (error) {
    home.event('job.trouble', messageOf(error));
    void retryForever(home, operation).catch(() => {});
  }
}
