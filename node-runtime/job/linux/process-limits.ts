import { readdirSync } from 'node:fs';
import type { JobSpec } from '../../model/job-spec.ts';
import { readBytes } from '../../linux/read-text.ts';

type Limits = JobSpec['rlimits'];

/** `unlimited`, as getrlimit(2) gives it. */
const INFINITY = String(2n ** 64n - 1n);
/** Columns of /proc/PID/limits: names, soft and hard limits. */
const SOFT_AT = 26;
const HARD_AT = 47;
const REAL_TIME = [1, 2, 6];

/** Limits of a process by the kernel's word; each line of /proc/PID/limits has the number of its resource. */
export function readLimits(pid: number): Limits {
  return parseLimits(readBytes(`/proc/${pid}/limits`));
}

/** The text of /proc/PID/limits. */
export function parseLimits(text: string): Limits {
  const value = (line: string, at: number) => line.slice(at).split(' ', 1).join('').replace('unlimited', INFINITY);
  const lines = text.trimEnd().split('\n').slice(1);
  return lines.map((line, resource) => ({ resource, soft: value(line, SOFT_AT), hard: value(line, HARD_AT) }));
}

/** How nice a process is: -20 to 19. */
export function readNice(pid: number): number {
  return Number(schedulingOf(`/proc/${pid}/stat`).nice);
}

/** Does one of its threads come before everything that is not real time? */
export function isRealTime(pid: number): boolean {
  const threads = readdirSync(`/proc/${pid}/task`);
  return threads.some((thread) => REAL_TIME.includes(schedulingOf(`/proc/${pid}/task/${thread}/stat`).policy));
}

function schedulingOf(file: string): { readonly nice: number; readonly policy: number } {
  const stat = readBytes(file);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { nice: Number(fields[16]), policy: Number(fields[38]) };
}
