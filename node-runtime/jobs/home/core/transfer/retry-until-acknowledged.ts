// Retries the requests without which a stopped job cannot continue: `go` after a commit and `resume` after an abort.
import { sleep } from '../../../../common/base/clock.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import type { Uses } from '../home-parts.ts';
import type { Job } from '../../../job/core/job.ts';
import { hasEnded } from '../../../job/core/job-state.ts';

type Deps = Uses<'clock' | 'stop'>;

const RETRY_DELAY_MS = 1000;
/** The job is given up after this many unexpected errors from its host. */
const MAX_FAILURES = 20;

/**
 * Retries until the request succeeds or the job ends, without limit while the host is unreachable, busy or out of
 * disk space. `beforeRetry` runs before each further attempt.
 * @throws the host's error if it refuses, or has failed MAX_FAILURES times
 */
export async function retryUntilAcknowledged(
  home: Deps,
  job: Job,
  request: () => Promise<void>,
  beforeRetry: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  for (let failures = 0; !hasEnded(job); ) {
    try {
      await request();
      return;
    } catch (error) {
      const code = error instanceof PlumpError ? error.code : undefined;
      const isTransient = code === 'PLUMP_UNREACHABLE' || code === 'PLUMP_BUSY' || code === 'PLUMP_DISK';
      if (code === 'PLUMP_REFUSED' || (!isTransient && ++failures >= MAX_FAILURES)) throw error;
      await sleep(home.clock, RETRY_DELAY_MS, home.stop);
      await beforeRetry();
    }
  }
}
