// Starts and ends the guard of a guest whose host lacks CPU features of its home (native/guard/main.c).
import { mkdirSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import { GUARD } from '../../../system/linux/process/native-program.ts';
import { runShim, type ShimRecord } from '../../../system/linux/process/shim.ts';
import { SCANS_FOLDER } from '../../../common/model/job/guest-paths.ts';
import { guardingIn, guardRecords } from '../core/guard-request.ts';
import { displayable } from '../tasks/displayable.ts';
import { watchContainers } from './containers.ts';
import { guardOf, killGuard, signalGuard } from './guard-state.ts';
import type { Guest } from '../guest.ts';

/** A scan reads all of a job's code, which can be hundreds of megabytes on another member. */
const RUN_TIMEOUT_MS = 600_000;
const RELEASE_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 10;

/** Runs a command of `guard`, and returns its output. @throws PlumpError PLUMP_REFUSED */
export async function runGuard(guest: Guest, args: readonly string[], more: readonly ShimRecord[]): Promise<string> {
  const { paths, cgroup, spec, ref } = guest;
  mkdirSync(SCANS_FOLDER, { recursive: true, mode: 0o700 });
  const fields = {
    processes: `${cgroup.directory}/cgroup.procs`,
    state: paths.guardState,
    cache: `${SCANS_FOLDER}/${ref.home}-${spec.user.uid}`,
    uid: String(spec.user.uid),
    gid: String(spec.user.gid),
  };
  const records = [...Object.entries(fields), ...guardRecords(guardingIn(spec)), ...more];
  const { status, out, err } = await runShim({ program: GUARD, args, records, timeoutMs: RUN_TIMEOUT_MS });
  if (status === 0) return out;
  throw new PlumpError('PLUMP_REFUSED', `guard ${args[0]} failed: ${displayable(err.trim()) || 'it was killed'}`);
}

/** Starts the guard of a new job, and returns the records that make the shim wait for it. */
export async function startGuardForLaunch(guest: Guest): Promise<ShimRecord[]> {
  if (guest.spec.guard === undefined) return [];
  watchContainers(guest);
  killGuard(guest);
  await releaseGuard(guest);
  await runGuard(guest, ['launch'], [['socket', `${guest.paths.dev}/.plumpos/guard`]]);
  return [['guard', '/dev/.plumpos/guard']];
}

/**
 * Makes the guard leave all tasks stopped and exit, so that CRIU can trace them. Returns whether there was one.
 * @throws PlumpError PLUMP_BUSY if a task does not stop
 */
export async function releaseGuard(guest: Guest): Promise<boolean> {
  if (guardOf(guest) === undefined) return false;
  const polling = { clock: guest.context.clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: RELEASE_TIMEOUT_MS };
  if (await pollUntil(() => !signalGuard(guest, 'SIGUSR1'), polling)) return true;
  throw new PlumpError('PLUMP_BUSY', `a task of job ${guest.ref.id} does not stop`);
}
