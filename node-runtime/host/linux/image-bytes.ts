// Estimates the size of a job's memory images before the dump.
import { readText } from '../../linux/read-text.ts';

/** The lines of /proc/PID/status that count memory which no file backs. */
const ANONYMOUS_MEMORY = /^(?:RssAnon|RssShmem|VmSwap):\s+(\d+) kB$/gm;

/** Returns an upper bound for the memory images of these tasks. Shared pages are counted once per task. */
export function imageBytes(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + anonymousBytes(readText(`/proc/${pid}/status`)), 0);
}

/** Returns the bytes of one task that no file backs, from the text of its /proc/PID/status. */
export function anonymousBytes(status: string): number {
  return [...status.matchAll(ANONYMOUS_MEMORY)].reduce((sum, [, kilobytes]) => sum + Number(kilobytes) * 1024, 0);
}
