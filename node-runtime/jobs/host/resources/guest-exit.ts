// Builds the host's part of the report of a guest's exit.
import type { GuestExit } from '../../../common/model/job/guest.ts';
import type { Guest } from '../guest.ts';
import { guestUsage } from '../linux/guest-usage.ts';

/** Returns what only the host knows about a guest's exit: what it has used, and whether the OOM killer caused it. */
export function exitOf({ cgroup, record }: Pick<Guest, 'cgroup' | 'record'>): GuestExit {
  // During a migration, the cgroup also holds CRIU and its images.
  const usage = { ...guestUsage(cgroup), ...(record.state !== 'running' && { ownBytes: 0 }) };
  if (cgroup.outOfMemory === 0) return { usage };
  const killedAtBytes = cgroup.peakBytes;
  const size = killedAtBytes > 0 ? ` at ${Math.round(killedAtBytes / 2 ** 20)} MB` : '';
  return { text: `its memory was used up, and the kernel killed it${size}`, killedAtBytes, usage };
}
