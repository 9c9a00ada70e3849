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

/**
 * Continues the job on the target, and then kills the source's copy, which is frozen meanwhile. If the source is
 * unreachable, its copy stays frozen until it can be discarded. Idempotent.
 * @throws PlumpError PLUMP_REFUSED if the job has ended in the meantime
 */
export async function finishMove(home: FinishDeps, job: Job, steps = new Steps(home.clock)): Promise<void> {
  const continued = continueOnTarget(home, job, steps);
  const discard = () => steps.time('discard', home.staleCopies.reap(job));
  await settleBoth(continued, Promise.race([continued, sleep(home.clock, DISCARD_DELAY_MS)]).then(discard));
}

/** Routes the job's address to the target, activates the new copy and reconnects the deputy. */
async function continueOnTarget(home: FinishDeps, job: Job, steps: Steps): Promise<void> {
  const routed = retryForever(home, () => routeToHost(home, job));
  await steps.time('route', routed);
  await steps.time('go', activate(home, job));
  await settleBoth(steps.time('connect', connect(home, job)), home.life.run(job));
}

async function go(home: FinishDeps, job: Job): Promise<void> {
  await home.relay.expect(job);
  await home.host(job.host).go(currentRef(home.self, job));
}

async function activate(home: FinishDeps, job: Job): Promise<void> {
  try {
    await retryUntilAcknowledged(home, job, () => go(home, job));
  } catch (error) {
    home.stop.throwIfAborted();
    const text = `${home.liveness.name(job.host)} could not activate the job after its migration: ${messageOf(error)}`;
    await home.ending.lose(job, text);
  }
  const end = endOf(job);
  if (end !== undefined) throw new PlumpError('PLUMP_REFUSED', end.text || 'the job ended during its migration');
}
