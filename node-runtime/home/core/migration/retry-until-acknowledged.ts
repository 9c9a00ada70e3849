import { sleep } from '../../../base/clock.ts';
import { PlumpError } from '../../../base/errors.ts';
import type { HomeContext } from '../home-context.ts';
import type { Job } from '../../../job/core/job.ts';

const RETRY_DELAY_MS = 1000;
/** The host answers, and each time something of its own went wrong: so often, then the job is given up. */
const MAX_FAILURES = 20;

/**
 * Asks a host for what the job cannot go on without, until it is done or the job has ended; a host that is silent, busy with
 * another or without room for its notes is asked without end. `between` is done before each further question.
 * @throws what the host says when it refuses, or fails again and again
 */
export async function retryUntilAcknowledged(
  home: HomeContext,
  job: Job,
  ask: () => Promise<void>,
  between: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  for (let failures = 0; job.end === undefined; ) {
    try {
      await ask();
      return;
    } catch (error) {
      const code = error instanceof PlumpError ? error.code : undefined;
      const waits = code === 'PLUMP_UNREACHABLE' || code === 'PLUMP_BUSY' || code === 'PLUMP_DISK';
      if (code === 'PLUMP_REFUSED' || (!waits && ++failures >= MAX_FAILURES)) throw error;
      await sleep(home.clock, RETRY_DELAY_MS, home.stop);
      await between();
    }
  }
}
