// Gives Slurm's commands the user's store when they run inside a job.
import { existsSync } from 'node:fs';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { openStoreInJob } from '../../client/agent-client.ts';
import { isInsideJob } from '../../client/agent-restarts.ts';
import { ownDirectory, Store } from '../../client/store/store.ts';
import { homeName } from './home-name.ts';

/**
 * Returns the directory of the store. The first call keeps the job around this process at home.
 * @throws PlumpError PLUMP_REFUSED if that job is not at home
 */
export async function reachStore(): Promise<string> {
  if (!isInsideJob() || existsSync(PATHS.submissions)) return ownDirectory();
  try {
    await openStoreInJob();
    return PATHS.innerStore;
  } catch (cause) {
    throw notAtHome(cause);
  }
}

/** Returns undefined if the user has never submitted anything. */
export async function existingStore(): Promise<Store | undefined> {
  return Store.existing(await reachStore());
}

/** A host cannot connect to the socket of the job's home. */
export function notAtHome(cause: unknown): PlumpError {
  const isAway = cause instanceof PlumpError && cause.code === 'PLUMP_NO_AGENT';
  const reason = isAway ? 'it runs on another PC, or has done so, or is confined' : messageOf(cause);
  return new PlumpError('PLUMP_REFUSED', `this job cannot submit, query or cancel jobs: ${reason}`, {
    hint: `a job that is not confined stays at home with 'sbatch -w ${homeName()}' or 'plumpos run --home --nomig'`,
    cause,
  });
}
