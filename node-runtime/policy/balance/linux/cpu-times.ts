// Reads how long the machine's tasks ran and waited for a CPU.
import { readText } from '../../../system/linux/files/read-text.ts';

/** USER_HZ, the unit of /proc/stat. */
const TICKS_PER_SECOND = 100;
const NS_PER_MS = 1e6;
/** The field of a `cpu` line in /proc/schedstat that holds the run queue wait time in ns. */
const WAITED = 7;

/** The CPU time of a machine since boot. */
interface CpuTimes {
  readonly ms: number;
  /** Whether `ms` includes the time that tasks waited in a run queue. */
  readonly waits: boolean;
  /** The part of `ms` that tasks waited. */
  readonly waitedMs: number;
}

/** Returns the total run time of all tasks, plus their wait time if the kernel has /proc/schedstat. */
export function cpuTimes(): CpuTimes {
  return parseCpuTimes(readText('/proc/schedstat'), readText('/sys/fs/cgroup/cpu.stat') || readText('/proc/stat'));
}

/**
 * The run time comes from `stat`. Schedstat counts it only when a task gives up its CPU, which may take seconds.
 * @param schedstat the text of /proc/schedstat (versions 15 to 17), or an empty string
 * @param stat the text of /proc/stat, or of the root cgroup's cpu.stat, which is also right inside a container
 */
export function parseCpuTimes(schedstat: string, stat: string): CpuTimes {
  const cpus = schedstat.split('\n').filter((line) => /^cpu\d/.test(line));
  const waited = cpus.reduce((sum, line) => sum + Number(line.split(' ')[1 + WAITED]), 0);
  const waits = cpus.length > 0 && Number.isFinite(waited);
  const waitedMs = waits ? waited / NS_PER_MS : 0;
  return { ms: runTimeMs(stat) + waitedMs, waits, waitedMs };
}

function runTimeMs(stat: string): number {
  const [, userUs, systemUs] = /^user_usec (\d+)\nsystem_usec (\d+)$/m.exec(stat) ?? [];
  if (userUs !== undefined) return (Number(userUs) + Number(systemUs)) / 1000;
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0] =
    /^cpu +(.*)$/m.exec(stat)?.[1]?.split(' ').map(Number) ?? [];
  return ((user + nice + system + irq + softirq) * 1000) / TICKS_PER_SECOND;
}

/** How long a task has run and waited for a CPU so far. */
export interface TaskTimes {
  readonly ranMs: number;
  readonly waitedMs: number;
}

/** Returns zeros if the thread has ended or the kernel has no schedstat. @param tid the thread ID on the host */
export function taskTimes(tid: number): TaskTimes {
  return parseTaskTimes(readText(`/proc/${tid}/schedstat`));
}

/** @param text the text of /proc/TID/schedstat: run time (ns), wait time (ns) and number of time slices */
export function parseTaskTimes(text: string): TaskTimes {
  const [ran = 0, waited = 0] = text.split(' ').map((ns) => (Number(ns) || 0) / NS_PER_MS);
  return { ranMs: ran, waitedMs: waited };
}
