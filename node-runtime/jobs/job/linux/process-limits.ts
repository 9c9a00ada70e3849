// Reads the resource limits and scheduling settings of a process from /proc.
import { readdirSync } from 'node:fs';
import { readStat } from '../../../system/linux/process/process-state.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { readBytes } from '../../../system/linux/files/read-text.ts';

type Limits = JobSpec['rlimits'];

/** RLIM_INFINITY, which /proc shows as `unlimited`. */
const INFINITY = String(2n ** 64n - 1n);
/** The columns of the soft and hard limits in /proc/PID/limits. */
const SOFT_AT = 26;
const HARD_AT = 47;

export function readLimits(pid: number): Limits {
  return parseLimits(readBytes(`/proc/${pid}/limits`));
}

/** Parses /proc/PID/limits. After the header, each line's index is the number of its resource. */
export function parseLimits(text: string): Limits {
  const value = (line: string, at: number) => line.slice(at).split(' ', 1).join('').replace('unlimited', INFINITY);
  const lines = text.trimEnd().split('\n').slice(1);
  return lines.map((line, resource) => ({ resource, soft: value(line, SOFT_AT), hard: value(line, HARD_AT) }));
}

/** Whether any thread of the process has a real-time scheduling policy. */
export function isRealTime(pid: number): boolean {
  const threads = readdirSync(`/proc/${pid}/task`);
  return threads.some((thread) => readStat(Number(thread))?.isRealTime);
}
