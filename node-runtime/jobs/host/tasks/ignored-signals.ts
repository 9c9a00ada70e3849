// Tells which terminating signals a guest ignores. See "Late signals" in docs/internals/fences.md.
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { type GuestView, TERMINATING_SIGNALS } from '../../../common/model/job/guest.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

/**
 * All processes must ignore a signal, because one that waits in system(3) ignores SIGINT only so that its child gets it.
 * @param pids the host's PIDs of the guest's processes, without that of its shim
 */
export function ignoredSignalsOf(pids: readonly number[]): Pick<GuestView, 'ignoredSignals'> {
  let ignoredSignals: number[] | undefined;
  for (const pid of pids) {
    const [, name, bits] = /^Name:\t(.*)$[^]*^SigIgn:\s+\w*(\w{4})$/m.exec(readText(`/proc/${pid}/status`)) ?? [];
    if (bits === undefined || name === C_CONSTANTS.PARENT_NAME) continue;
    const mask = Number.parseInt(bits, 16);
    ignoredSignals = (ignoredSignals ?? TERMINATING_SIGNALS).filter((signal) => (mask & (1 << (signal - 1))) !== 0);
    if (ignoredSignals.length === 0) return {};
  }
  return { ...(ignoredSignals && { ignoredSignals }) };
}
