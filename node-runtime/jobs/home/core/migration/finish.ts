// The steps of a migration after its commit point: `route`, `go`, `connect` and `discard`.
import { sleep } from '../../../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { settleBoth } from '../../../../common/base/settle-both.ts';
import { currentRef, type Job } from '../../../job/core/job.ts';
import { endOf } from '../../../job/core/job-state.ts';
import type { Uses } from '../home-parts.ts';
import { connect, routeToHost } from '../job-links.ts';
import { retryForever } from '../retry.ts';
import type { ResumeDeps } from '../transfer/resume-on-host.ts';
import { retryUntilAcknowledged } from '../transfer/retry-until-acknowledged.ts';
import { Steps } from '../transfer/steps.ts';

/** The source's copy is discarded after this time even if the new copy does not run yet. */
const DISCARD_DELAY_MS = 1000;

export type FinishDeps = ResumeDeps & Uses<'kernel'>;

interface FinishOptions {
  readonly steps?: Steps;
  /** The new copy waits for locks that the source's copy holds, so that one is killed at once. */
  readonly holdsLocks?: boolean;
}

/**
 * Continues the job on the target, and then kills the source's copy, which is frozen meanwhile. If the source is
 * unreachable, its copy stays frozen until it can be discarded. Idempotent.
 * @throws PlumpError PLUMP_REFUSED if the job has ended in the meantime
 */
export async function finishMove(home: FinishDeps, job: Job, options: FinishOptions = {}): Promise<void> {
  const { steps = new Steps(home.clock), holdsLocks = false } = options;
  const continued = continueOnTarget(home, job, steps, holdsLocks);
  const discard = () => steps.time('discard', home.staleCopies.reap(job));
  await settleBoth(
    continued,
    Promise.race([continued, sleep(home.clock, holdsLocks ? 0 : DISCARD_DELAY_MS)]).then(discard),
  );
}

/** Routes the job's address to the target, activates the new copy and reconnects the deputy. */
async function continueOnTarget(home: FinishDeps, job: Job, steps: Steps, holdsLocks: boolean): Promise<void> {
  const routed = retryForever(home, () => routeToHost(home, job));
  await steps.time('route', routed);
  await steps.time('go', activate(home, job, holdsLocks));
  await settleBoth(steps.time('connect', connect(home, job)), home.life.run(job));
}

/**
 * A lock that is still taken after the source's copy is gone has gone to another process. That one may wait for the job,
 * or may change what the lock protects, so the job must neither wait nor go on.
 */
async function go(home: FinishDeps, job: Job, holdsLocks: boolean): Promise<void> {
  const isSourceGone = job.staleCopies.every(({ member }) => member !== home.self);
  await home.relay.expect(job);
  try {
    await home.host(job.host).go(currentRef(home.self, job));
  } catch (cause) {
    if (!holdsLocks || !isSourceGone || !(cause instanceof PlumpError) || cause.code !== 'PLUMP_BUSY') throw cause;
    throw new PlumpError('PLUMP_REFUSED', `${cause.message}; --nomig keeps such a job at home`, { cause });
  }
}

async function activate(home: FinishDeps, job: Job, holdsLocks: boolean): Promise<void> {
  try {
    await retryUntilAcknowledged(home, job, () => go(home, job, holdsLocks));
  } catch (error) {
    home.stop.throwIfAborted();
    const text = `${home.liveness.name(job.host)} could not activate the job after its migration: ${messageOf(error)}`;
    await home.ending.lose(job, text);
  }
  const end = endOf(job);
  if (end !== undefined) throw new PlumpError('PLUMP_REFUSED', end.text || 'the job ended during its migration');
}
