// Flushes a guest's writes to its home, before a migration or before the guest is killed.
import { sleep } from '../../../common/base/clock.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { decodeLocks, type DumpRecord } from '../../../common/model/job/guest.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';

const FLUSH_TIMEOUT_MS = 60_000;
/** The timeout for a job that is being killed. It is short because home may be silent or may have fenced this host. */
const FINAL_FLUSH_TIMEOUT_MS = 5000;

/**
 * Ends the `dump` step: the job's writes must reach home before the target opens the files.
 * @param pids the stopped tasks, whose locks in homefs are returned
 */
export async function flushGuest(
  { ref, spec }: Guest,
  pids: readonly number[] = [],
): Promise<Pick<DumpRecord, 'homeLocks' | 'unsaved'>> {
  if (spec.files === undefined) return {};
  const args = ['settle', ref.id, clientDirectory(ref.home, spec.files), ...pids.map(String)];
  const { status, out, err } = await runShim({ args, timeoutMs: FLUSH_TIMEOUT_MS });
  if (status !== 0)
    throw new PlumpError('PLUMP_REFUSED', `the job cannot leave its host: ${err.trim() || 'its home does not answer'}`);
  const [line = '', errno, path = ''] = /^unsaved (\d+) ([^\n]*)/.exec(out) ?? [];
  const lines = out.slice(line.length).split('\n').filter(Boolean);
  const homeLocks = decodeLocks(
    lines.map((each): unknown => JSON.parse(each)),
    'shim',
  );
  return { homeLocks, ...(errno !== undefined && { unsaved: { errno: Number(errno), path } }) };
}

/** Waits for the last writes of a killed job, and makes home's server forget whether one has failed. */
export async function forgetKilled({ ref, spec }: Guest): Promise<void> {
  if (spec.files === undefined) return;
  await runShim({ args: ['forget', ref.id, clientDirectory(ref.home, spec.files)], timeoutMs: FLUSH_TIMEOUT_MS });
}

/**
 * Flushes a running job that is about to be killed, so that its writes survive as they would at home. A job that exits
 * normally is flushed by its shim (jobs/host/native/shim/home-files.h).
 */
export async function flushKilled(guest: Guest): Promise<void> {
  const { cgroup, context } = guest;
  cgroup.freeze();
  await Promise.race([flushGuest(guest).catch(() => {}), sleep(context.clock, FINAL_FLUSH_TIMEOUT_MS)]);
}
