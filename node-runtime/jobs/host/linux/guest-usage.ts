// Measures a guest for the record of its job.
import { readText } from '../../../system/linux/files/read-text.ts';
import type { GuestUsage } from '../../../common/model/job/guest.ts';
import type { GuestCgroup } from './guest-cgroup.ts';
import { anonymousBytes } from './image-bytes.ts';

/** Only this many processes and threads are read, so that a job with thousands does not stall the agent. */
const MAX_TASKS_READ = 32;

/** The kernel forgets a thread's waiting time at its exit, so the increases are added up here. */
const waits = new WeakMap<GuestCgroup, { readonly totalMs: number; readonly byThread: ReadonlyMap<number, number> }>();

/**
 * memory.peak is of no use here, because it includes the file cache. Without a memory controller, pages that processes
 * share count once for each.
 */
export function guestUsage(cgroup: GuestCgroup): GuestUsage {
  const statuses = cgroup
    .pids()
    .slice(0, MAX_TASKS_READ)
    .map((pid) => readText(`/proc/${pid}/status`));
  const largest = (line: RegExp) =>
    1024 * Math.max(0, ...statuses.map((status) => Number(line.exec(status)?.[1] ?? 0)));
  return {
    cpuMs: cgroup.cpuMs,
    waitMs: Math.round(totalWaitMs(cgroup)),
    ownBytes: cgroup.memoryBytes || statuses.reduce((sum, status) => sum + anonymousBytes(status), 0),
    residentBytes: largest(/^VmHWM:\s+(\d+) kB$/m),
    mappedBytes: largest(/^RssFile:\s+(\d+) kB$/m),
  };
}

function totalWaitMs(cgroup: GuestCgroup): number {
  const before = waits.get(cgroup);
  const byThread = new Map<number, number>();
  let totalMs = before?.totalMs ?? 0;
  const threads = cgroup.threads();
  const scale = Math.max(1, threads.length / MAX_TASKS_READ);
  for (const thread of threads.slice(0, MAX_TASKS_READ)) {
    const waitMs = Number(readText(`/proc/${thread}/schedstat`).split(' ')[1] ?? 0) / 1e6;
    totalMs += scale * Math.max(0, waitMs - (before?.byThread.get(thread) ?? 0));
    byThread.set(thread, waitMs);
  }
  waits.set(cgroup, { totalMs, byThread });
  return totalMs;
}
