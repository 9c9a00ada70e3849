// Reads how long the machine's tasks ran and waited for a CPU.
import type { Clock } from '../../../common/base/clock.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

/** USER_HZ, the unit of /proc/stat. */
const TICKS_PER_SECOND = 100;
const NS_PER_MS = 1e6;
/** The field of a `cpu` line in /proc/schedstat that holds the run queue wait time in ns. */
const WAITED = 7;

/** The CPU time of a machine so far. */
interface CpuTimes {
  readonly ms: number;
  /** Whether `ms` includes the time that tasks waited in a run queue. */
  readonly waits: boolean;
  /** The part of `ms` that tasks waited. */
  readonly waitedMs: number;
}

/** The counters of /proc/stat at one moment. */
interface IdleReading {
  readonly atMs: number;
  readonly cpus: number;
  /** The time that all CPUs have been idle, or that a hypervisor has taken from them. */
  readonly unusedMs: number;
}

/**
 * Returns a function that reads the total run time of all tasks, plus their wait time if the kernel has /proc/schedstat.
 * Only the difference between two readings has a meaning.
 */
export function cpuTimeReader(clock: Pick<Clock, 'now'>, read: (file: string) => string = readText): () => CpuTimes {
  // The kernel's root cgroup lacks this file, so only a container has it here.
  const isContainer = read('/sys/fs/cgroup/cgroup.events') !== '';
  const runTimeMs = isContainer ? () => cgroupRunTimeMs(read('/sys/fs/cgroup/cpu.stat')) : busyTimeReader(clock, read);
  return () => {
    const waitedMs = waitTimeMs(read('/proc/schedstat'));
    return { ms: runTimeMs() + (waitedMs ?? 0), waits: waitedMs !== undefined, waitedMs: waitedMs ?? 0 };
  };
}

/**
 * Adds up the time that the CPUs were not idle, because the kernel measures idle time with a clock. Its user and system
 * times count timer ticks, of which a virtual machine on a busy host can lose half. Schedstat counts run time only when
 * a task gives up its CPU, which may take seconds.
 */
function busyTimeReader(clock: Pick<Clock, 'now'>, read: (file: string) => string): () => number {
  let last: IdleReading | undefined;
  let busyMs = 0;
  return () => {
    const reading = { atMs: clock.now(), ...parseIdleTime(read('/proc/stat')) };
    if (last !== undefined) {
      const maxMs = reading.cpus * (reading.atMs - last.atMs);
      // The idle time can jump when a CPU goes offline or online.
      busyMs += Math.min(maxMs, Math.max(0, maxMs - (reading.unusedMs - last.unusedMs)));
    }
    last = reading;
    return busyMs;
  };
}

function parseIdleTime(stat: string): Omit<IdleReading, 'atMs'> {
  const [, , , idle = 0, iowait = 0, , , steal = 0] = /^cpu +(.*)$/m.exec(stat)?.[1]?.split(' ').map(Number) ?? [];
  return { cpus: stat.match(/^cpu\d/gm)?.length ?? 0, unusedMs: ((idle + iowait + steal) * 1000) / TICKS_PER_SECOND };
}

function cgroupRunTimeMs(cpuStat: string): number {
  const [, userUs = 0, systemUs = 0] = /^user_usec (\d+)\nsystem_usec (\d+)$/m.exec(cpuStat) ?? [];
  return (Number(userUs) + Number(systemUs)) / 1000;
}

/** @param schedstat the text of /proc/schedstat (versions 15 to 17), or an empty string */
function waitTimeMs(schedstat: string): number | undefined {
  const cpus = schedstat.split('\n').filter((line) => /^cpu\d/.test(line));
  const waitedNs = cpus.reduce((sum, line) => sum + Number(line.split(' ')[1 + WAITED]), 0);
  return cpus.length > 0 && Number.isFinite(waitedNs) ? waitedNs / NS_PER_MS : undefined;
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
