// Carries a job's PID counter through a dump and a restore, after which the job would otherwise count from 2.
import { PlumpError } from '../../../common/base/errors.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import type { Guest } from '../guest.ts';
import type { GuestHook } from '../guest-hook.ts';

const TIMEOUT_MS = 20_000;
const UNCHANGED = 0;

export const PID_COUNTER_HOOK: GuestHook = {
  beforeDump: (guest) => async (dump) => ({ ...dump, nextPid: await exchangeNextPid(guest, UNCHANGED) }),
  async restored(guest, dump) {
    await exchangeNextPid(guest, dump.nextPid ?? guest.spec.firstPid ?? UNCHANGED);
  },
};

/** Returns the counter's previous value. The guest's tasks must not run. */
async function exchangeNextPid({ record }: Guest, next: number): Promise<number> {
  const { status, out, err } = await runShim({ args: ['next-pid', `${record.pid}`, `${next}`], timeoutMs: TIMEOUT_MS });
  if (status !== 0) throw new PlumpError('PLUMP_REFUSED', `cannot carry the job's PID counter: ${err.trim()}`);
  return Number(out);
}
