// Gives a restored job the stand-ins that it had, and home those for its processes. See docs/internals/pids.md.
import { readdir } from 'node:fs/promises';
import { PlumpError } from '../../../common/base/errors.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import type { GuestHook } from '../guest-hook.ts';

const TIMEOUT_MS = 60_000;

export const STAND_INS_HOOK: GuestHook = {
  beforeDump: (guest) => async (dump) => {
    const own = new Set(dump.tasks.map(({ pid }) => pid));
    const seen = (await readdir(`/proc/${guest.record.pid}/root/proc`)).map(Number);
    return { ...dump, strangers: seen.filter((pid) => pid > 1 && !own.has(pid)) };
  },
  async restored({ ref, spec: { files }, record, isTrial }, { strangers = [] }) {
    if (files === undefined || isTrial) return;
    const args = ['meet', clientDirectory(ref.home, files), `${record.pid}`, ...strangers.map(String)];
    const { status, err } = await runShim({ args, timeoutMs: TIMEOUT_MS });
    if (status !== 0) throw new PlumpError('PLUMP_REFUSED', `cannot tell home about the job: ${err.trim()}`);
  },
};
