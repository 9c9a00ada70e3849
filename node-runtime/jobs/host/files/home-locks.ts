// Carries the locks that a guest holds at home through homefs, which CRIU cannot see. See "Jobs" in
// docs/internals/files.md.
import { PlumpError } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import type { DumpRecord } from '../../../common/model/job/guest.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';
import type { GuestHook } from '../guest-hook.ts';
import { untilStopped } from '../tasks/guest-tasks.ts';

/** The locks of a checkpoint have no tickets, and another program may hold one for a while. */
const BUSY_POLLING = { intervalMs: 500, timeoutMs: 60_000 } as const;
const OWN_TIMEOUT_MS = 120_000;
/**
 * The longest possible timer. The shim takes a lock by injecting a system call into the task, and that call waits for
 * home's file server. Killing the shim would leave the task with injected code and registers, so it waits until home
 * answers or the guest is killed.
 */
const ADOPT_TIMEOUT_MS = 2 ** 31 - 1;

export const LOCKS_HOOK: GuestHook = { restored: adoptHomeLocks, beforeResume: ownHomeLocks, beforeGo: ownHomeLocks };

/** Gives the restored and stopped tasks their locks, which they share with the source until one of the two goes on. */
async function adoptHomeLocks(guest: Guest, { homeLocks = [] }: DumpRecord): Promise<void> {
  if (homeLocks.length === 0) return;
  const args = ['adopt', guest.ref.id, ...guest.cgroup.pids().map(String)];
  const input = homeLocks.map((lock) => `${JSON.stringify(lock)}\n`).join('');
  const mayWait = homeLocks.every(({ file }) => file === '');
  let failure = '';
  const adopt = async () => {
    const { status, out } = await runShim({ args, input, timeoutMs: ADOPT_TIMEOUT_MS });
    await untilStopped(guest);
    failure = /"error":"(.*?)"/.exec(out)?.[1] ?? 'the shim failed';
    return status === 0;
  };
  const polling = { ...BUSY_POLLING, clock: guest.context.clock, signal: guest.stop.signal };
  if (!(await (mayWait ? pollUntil(adopt, polling) : adopt())))
    throw new PlumpError('PLUMP_REFUSED', `cannot take the job's file locks: ${failure}`);
}

/** Call it before the guest runs again after a dump or a restore. Until then, closing a file releases no lock. */
async function ownHomeLocks({ ref, spec: { files }, record }: Guest): Promise<void> {
  if (files === undefined || (record.dump?.homeLocks ?? []).length === 0) return;
  const args = ['own', ref.id, clientDirectory(ref.home, files)];
  const { status, err } = await runShim({ args, timeoutMs: OWN_TIMEOUT_MS });
  if (status !== 0) throw new PlumpError('PLUMP_REFUSED', `cannot keep the job's file locks: ${err.trim()}`);
}
