// Decides what follows the loss of a job's host: a resume from its checkpoint, a new start, or its end.
import type { Job } from '../../../job/core/job.ts';
import type { Recovery } from '../hooks.ts';
import { canRewind, checkpointOf, type CheckpointStore } from './checkpoint-store.ts';

/** A job that never reaches its next checkpoint may be what brings its hosts down. */
const MAX_RESUMES = 5;

/** Returns undefined if the job must end. */
export function recoveryOf(store: CheckpointStore | undefined, job: Job): Recovery | undefined {
  // The caller already has the status of a program that only its background processes have outlived.
  if (!canRewind(job) || job.successor !== undefined) return undefined;
  const { resumed, retried = 0 } = job.losses ?? {};
  const token = checkpointOf(store, job)?.token;
  if (token !== undefined) {
    const times = resumed?.token === token ? resumed.times + 1 : 1;
    return times > MAX_RESUMES ? undefined : { origin: 'checkpoint', resumed: { token, times } };
  }
  return retried >= (job.options.retries ?? 0) ? undefined : { origin: 'retry', retried: retried + 1 };
}
