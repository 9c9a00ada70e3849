// Decides whether a job may use its user's store of Slurm jobs, and keeps such a job at home.
import { PlumpError } from '../../common/base/errors.ts';
import { obstacle } from '../../common/model/obstacles/obstacle.ts';
import { isStarting } from '../job/core/job-state.ts';
import type { Home } from './core/home.ts';
import { jobAround, type Process } from './inner-jobs.ts';

/**
 * Pins the caller's job, so that no host ever gets the store with it.
 * @param use `submits-jobs` also gives up the job's reservation of CPUs, for which its jobs might wait for ever
 * @throws PlumpError PLUMP_REFUSED, or PLUMP_BUSY during a migration that may still fail
 */
export async function pinForStore(home: Home, caller: Process, use: 'uses-store' | 'submits-jobs'): Promise<void> {
  const job = jobAround(home, caller);
  if (job.pinned.some(({ kind }) => kind === use)) return;
  if (job.moves > 0) throw new PlumpError('PLUMP_REFUSED', 'it has been away from its home');
  if (job.options.checkpointMs !== undefined)
    throw new PlumpError('PLUMP_REFUSED', 'it has checkpoints, after which it would submit its jobs again');
  if (!isStarting(job) && job.state.name !== 'running') throw new PlumpError('PLUMP_BUSY', 'it is migrating');
  await home.steer(job, { pin: obstacle(use) });
}
