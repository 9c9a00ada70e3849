// Takes a job that has left the queue to the running state, and cleans up if that fails.
import { messageOf, PlumpError } from '../../base/errors.ts';
import type { Started } from '../../model/guest.ts';
import { captureInto } from './capture.ts';
import { endJob } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { FAILURE_STATUS, addressOf, type Job } from '../../job/core/job.ts';
import { startJob } from './start.ts';
import type { FairSemaphore } from './fair-semaphore.ts';

/** The answer to a deputy: its job, or the error of the failed exec. */
export type StartAnswer = { readonly job: Job } | { readonly exec: Started };

const NOEXEC_STATUS = 126;
const NOTFOUND_STATUS = 127;
const ENOENT = 2;
const ENOTDIR = 20;

/** Starts the job, or ends it and leaves nothing behind. @param withdrawn aborts when the deputy disconnects */
export async function launch(
  home: HomeContext,
  starting: FairSemaphore,
  job: Job,
  withdrawn?: AbortSignal,
): Promise<StartAnswer> {
  const user = String(job.spec.user.uid);
  await starting.enter(home.stop, () => {}, user);
  const withdraw = () => {
    home.withoutDeputy.add(job);
    void endJob(home, job, { status: undefined, text: '' }).catch(() => {});
  };
  withdrawn?.addEventListener('abort', withdraw, { once: true });
  try {
    if (withdrawn?.aborted === true) {
      withdraw();
      throw new PlumpError('PLUMP_STOPPED', 'the caller disconnected before the job started');
    }
    await publishPorts(home, job);
    const started = await (job.capture === undefined ? startJob(home, job) : captureInto(home, job));
    if (started?.exec !== undefined) {
      await endJob(home, job, { status: execStatus(started.exec), text: '' });
      return { exec: started };
    }
    await markRunning(home, job);
    return { job };
  } catch (error) {
    // A job with `--retries` that was lost during its start goes on under a new record.
    const next = home.table.get(job.id);
    if (next !== undefined && next !== job && next.end === undefined) return { job: next };
    await endJob(home, job, { status: FAILURE_STATUS, text: messageOf(error) });
    throw error;
  } finally {
    withdrawn?.removeEventListener('abort', withdraw);
    starting.leave(user);
    home.slots.get(job)?.release();
  }
}

/** The status that a shell reports for an exec that failed with this errno. */
export function execStatus(errno: number): number {
  return errno === ENOENT || errno === ENOTDIR ? NOTFOUND_STATUS : NOEXEC_STATUS;
}

/** Runs before the program starts, so that a program whose port is in use never runs. */
export async function publishPorts(home: HomeContext, job: Job): Promise<void> {
  const address = addressOf(job);
  if (address !== undefined && job.end === undefined) await home.kernel.publish(job.id, address, job.wish.publish);
}

export async function markRunning(home: HomeContext, job: Job): Promise<void> {
  if (job.end !== undefined) return;
  job.state = 'running';
  home.settled(job);
  await home.table.update(job);
  if (job.end === undefined) await home.relay.connect(job);
}
