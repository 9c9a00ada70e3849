// Lets a job run on where it is, after an aborted migration or a checkpoint.
import { messageOf } from '../../../../common/base/errors.ts';
import { currentRef, type Job } from '../../../job/core/job.ts';
import type { Uses } from '../home-parts.ts';
import { connect } from '../job-links.ts';
import { retryUntilAcknowledged } from './retry-until-acknowledged.ts';

export type ResumeDeps = Uses<
  'self' | 'clock' | 'stop' | 'event' | 'host' | 'relay' | 'life' | 'liveness' | 'staleCopies' | 'ending'
>;

/**
 * Asks the host to repair and resume the job. The job stays stopped until the host answers. If it never does,
 * the host watch ends the job, which also ends this call. Recovery repeats this if the agent was killed in between.
 */
export async function resumeOnHost(home: ResumeDeps, job: Job): Promise<void> {
  const { state } = job;
  if (state.name !== 'aborting' && state.name !== 'saving') return;
  try {
    const resume = async () => {
      await home.relay.expect(job);
      await home.host(job.host).resume(currentRef(home.self, job), state.generation);
    };
    await retryUntilAcknowledged(home, job, resume, () => home.staleCopies.reap(job));
  } catch (error) {
    home.stop.throwIfAborted();
    const cause = state.name === 'saving' ? 'a checkpoint' : 'an abort';
    const text = `${home.liveness.name(job.host)} could not resume the job after ${cause}: ${messageOf(error)}`;
    await home.ending.lose(job, text);
  }
  await home.life.run(job);
  await connect(home, job);
}
