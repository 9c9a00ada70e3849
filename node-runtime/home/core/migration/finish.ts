// The steps of a migration after its commit point: `route`, `go`, `connect` and `discard`.
import { sleep } from '../../../base/clock.ts';
import { settleBoth } from '../../../base/settle-both.ts';
import { messageOf, PlumpError } from '../../../base/errors.ts';
import { reapStaleCopies } from '../stale-copies.ts';
import { loseJob } from '../checkpoints/lose-job.ts';
import type { HomeContext } from '../home-context.ts';
import { connect, retryForever } from '../retry.ts';
import { addressOf, currentRef, type Job } from '../../../job/core/job.ts';
import { Steps } from './steps.ts';
import { retryUntilAcknowledged } from './retry-until-acknowledged.ts';

/** The source's copy is discarded after this time even if the new copy does not run yet. */
const DISCARD_DELAY_MS = 1000;

/**
 * Continues the job on the target, and then kills the source's copy, which is frozen meanwhile. If the source is
 * unreachable, its copy stays frozen until it can be discarded. Idempotent.
 * @throws PlumpError PLUMP_REFUSED if the job has ended in the meantime
 */
export async function finishMove(home: HomeContext, job: Job, steps = new Steps(home.clock)): Promise<void> {
  const continued = continueOnTarget(home, job, steps);
  const discard = () => steps.time('discard', reapStaleCopies(home, job));
  await settleBoth(continued, Promise.race([continued, sleep(home.clock, DISCARD_DELAY_MS)]).then(discard));
}

/** Routes the job's address to the target, activates the new copy and reconnects the deputy. */
async function continueOnTarget(home: HomeContext, job: Job, steps: Steps): Promise<void> {
  const address = addressOf(job);
  const to = job.host === home.self ? 'here' : { member: job.host };
  const route = async () => {
    if (address !== undefined && job.end === undefined) await home.kernel.route(job.id, address, to, job.spec.user.uid);
  };
  await steps.time('route', retryForever(home, route));
  await steps.time('go', activate(home, job));
  job.move = undefined;
  job.state = 'running';
  home.movedAt.set(job, home.clock.now());
  home.settled(job);
  await settleBoth(steps.time('connect', connect(home, job)), home.table.update(job));
}

async function activate(home: HomeContext, job: Job): Promise<void> {
  try {
    await retryUntilAcknowledged(home, job, () => home.host(job.host).go(currentRef(home.self, job)));
  } catch (error) {
    home.stop.throwIfAborted();
    const text = `${home.liveness.name(job.host)} could not activate the job after its migration: ${messageOf(error)}`;
    await loseJob(home, job, text);
  }
  if (job.end !== undefined)
    throw new PlumpError('PLUMP_REFUSED', job.end.text || 'the job ended during its migration');
}
