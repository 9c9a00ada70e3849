// Continues a job from the journal after an agent restart. See "Recovery" in docs/internals/migration.md.
import { obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { type Job, moveOf } from '../../job/core/job.ts';
import { hasEnded, isSettled } from '../../job/core/job-state.ts';
import type { Uses } from './home-parts.ts';
import { connect, publishPorts, routeToHost } from './job-links.ts';
import { abortMove } from './migration/abort.ts';
import { type FinishDeps, finishMove } from './migration/finish.ts';
import { retryForever } from './retry.ts';
import { resumeOnHost } from './transfer/resume-on-host.ts';

type Deps = FinishDeps & Uses<'access' | 'hooks'>;

/**
 * Aborts an open migration, finishes a committed one and removes stale copies. A running job gets its file access,
 * route, published ports and relay entry back. A job that was starting is launched again instead.
 */
export async function recoverJob(home: Deps, job: Job): Promise<void> {
  if (hasEnded(job)) return home.ending.finish(job);
  // An earlier release has let it use home's files directly, and no server can take its locks over.
  if (job.local && job.generation > 0 && !job.spec.stays && !job.pinned.some(({ kind }) => kind === 'before-upgrade'))
    job.pinned = [...job.pinned, obstacle('before-upgrade')];
  // Publish the ports without waiting for the other steps, or another job could take them.
  await Promise.all([retryForever(home, () => publishPorts(home, job)), continueJob(home, job)]);
}

async function continueJob(home: Deps, job: Job): Promise<void> {
  // Only a job that is `running` can begin something new meanwhile, and that is not for recovery to undo.
  const { name } = job.state;
  await retryForever(home, () => home.access.settle(job.host, job.spec.user));
  if (name === 'arriving') return finishMove(home, job);
  if (name === 'migrating') return abortMove(home, job);
  if (moveOf(job) === undefined) await home.staleCopies.reap(job);
  if (name !== 'running') return resumeOnHost(home, job);
  await retryForever(home, () => routeToHost(home, job));
  if (!isSettled(job)) return;
  for (const hook of home.hooks) hook.running?.(job);
  await connect(home, job);
}
