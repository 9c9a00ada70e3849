// Flushes a guest's writes to its home, before a migration or before the guest is killed.
import { connect } from 'node:net';
import { sleep } from '../../../common/base/clock.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { encodeJobFrame } from '../../job/wire/frame.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import type { DumpRecord } from '../../../common/model/job/guest.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';
import { parseLocks } from './guest-locks.ts';

const FLUSH_TIMEOUT_MS = 60_000;
/** The timeout for a job that is being killed. It is short because home may be silent or may have fenced this host. */
const FINAL_FLUSH_TIMEOUT_MS = 5000;

/**
 * Ends the `dump` step: the job's writes must reach home before the target opens the files.
 * @param pids the stopped tasks, whose locks in homefs are returned
 */
export async function flushGuest(guest: Guest, pids: readonly number[] = []): Promise<Pick<DumpRecord, 'homeLocks'>> {
  const { ref, spec } = guest;
  if (spec.files === undefined) return {};
  const args = ['settle', ref.id, clientDirectory(ref.home, spec.files), ...pids.map(String)];
  const { status, out, err } = await runShim({ args, timeoutMs: FLUSH_TIMEOUT_MS });
  const unsaved = /^unsaved (\d+)/.exec(out)?.[1];
  if (status === 0 && unsaved === undefined) return { homeLocks: parseLocks(out) };
  if (unsaved !== undefined) await reportUnsaved(guest, Number(unsaved));
  const reason = unsaved === undefined ? err.trim() || 'its home does not answer' : 'its home has refused a write';
  throw new PlumpError('PLUMP_REFUSED', `the job cannot leave its host: ${reason}`);
}

/**
 * Tells the shim that writes were lost. The target has another server, which does not know that.
 * The shim reads the message when the job resumes, keeps it across later migrations and reports it when the job ends.
 */
function reportUnsaved({ paths }: Guest, errno: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = connect(paths.socket).on('error', reject);
    stream.resume().end(encodeJobFrame('unsaved', { arg: errno }), resolve);
  });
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
