// Estimates the size of a job's memory images before the dump.
import { readText } from '../../../system/linux/files/read-text.ts';

/** The lines of /proc/PID/status that count memory which no file backs. */
const ANONYMOUS_MEMORY = /^(?:RssAnon|RssShmem|VmSwap):\s+(\d+) kB$/gm;
const SAMPLE_SIZE = 32;

/** Returns an upper bound for the memory images of these tasks. Shared pages are counted once per task. */
export function imageBytes(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + anonymousBytes(readText(`/proc/${pid}/status`)), 0);
}

/**
 * Like {@link imageBytes}, but reads only a sample of many tasks, because polling them all would occupy a slow PC's agent.
 * The target enlarges a reservation that turns out too small.
 * @param memoryBytes the job's memory, which includes a large task that the sample has missed
 */
export function sampledImageBytes(pids: readonly number[], memoryBytes: number): number {
  if (pids.length <= SAMPLE_SIZE) return imageBytes(pids);
  const stride = Math.ceil(pids.length / SAMPLE_SIZE);
  const sizes = pids.flatMap((pid, index) => (index % stride === 0 ? imageBytes([pid]) : [])).toSorted((a, b) => a - b);
  return Math.max(memoryBytes, pids.length * (sizes[sizes.length >> 1] ?? 0));
}

/** Returns the bytes of one task that no file backs, from the text of its /proc/PID/status. */
export function anonymousBytes(status: string): number {
  return [...status.matchAll(ANONYMOUS_MEMORY)].reduce((sum, [, kilobytes]) => sum + Number(kilobytes) * 1024, 0);
}
