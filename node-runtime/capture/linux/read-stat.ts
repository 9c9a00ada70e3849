// Reads the cheap facts about processes from /proc.
import { readdirSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { readText } from '../../linux/read-text.ts';
import { fieldOf } from '../core/confinement.ts';
import type { ProcessId, ProcessStat } from '../core/process.ts';

/** /proc counts CPU time in hundredths of a second, and memory in pages. */
const TICK_MS = 10;
const PAGE_BYTES = 4096;
/** SCHED_FIFO, SCHED_RR and SCHED_DEADLINE. */
const REAL_TIME = [1, 2, 6];

/** The numeric names in a directory of /proc, or none if the process has exited. */
export function numbersIn(directory: string): number[] {
  try {
    return readdirSync(directory).map(Number).filter(Number.isInteger);
  } catch {
    return [];
  }
}

/** Returns undefined if there is no such process. */
export function readStat(pid: number): ProcessStat | undefined {
  const text = readText(`/proc/${pid}/stat`);
  const nameEnd = text.lastIndexOf(')');
  if (nameEnd < 0) return undefined;
  const fields = text.slice(nameEnd + 2).split(' ');
  /** The fields are numbered as in proc(5). */
  const field = (number: number) => Number(fields[number - 3]);
  return {
    pid,
    name: text.slice(text.indexOf('(') + 1, nameEnd),
    state: fields[0] ?? '',
    parent: field(4),
    group: field(5),
    session: field(6),
    terminal: field(7),
    foreground: field(8),
    cpuMs: (field(14) + field(15)) * TICK_MS,
    nice: field(19),
    start: String(field(22)),
    residentBytes: field(24) * PAGE_BYTES,
    isRealTime: REAL_TIME.includes(field(41)),
  };
}

/** Like {@link readStat}, but returns undefined if the process has exited or its pid has been reused. */
export function readAgain({ pid, start }: ProcessId): ProcessStat | undefined {
  const stat = readStat(pid);
  return stat?.start === start && stat.state !== 'Z' ? stat : undefined;
}

/** The real uid of a process. Returns undefined if it has exited, or if the id is that of a thread. */
export function readOwner(pid: number): number | undefined {
  const status = readText(`/proc/${pid}/status`);
  return Number(fieldOf(status, 'Tgid')) === pid ? Number.parseInt(fieldOf(status, 'Uid'), 10) : undefined;
}

/** The owner of a file in /proc, which is cheaper to get than a process's status. */
export function ownerOfFile(file: string): number | undefined {
  try {
    return statSync(file).uid;
  } catch {
    return undefined;
  }
}

/** The strings of /proc/PID/cmdline or environ. The read faults in the process's memory, so it can block. */
export async function readStrings(pid: number, name: 'cmdline' | 'environ'): Promise<string[]> {
  const text = (await readFile(`/proc/${pid}/${name}`, 'latin1').catch(() => '')).replace(/(?<!\0)\0+$/, '');
  return text === '' ? [] : text.split('\0');
}

/** The time since the process started. */
export function ageMsOf({ start }: ProcessId): number {
  return Math.max(0, Math.round(Number.parseFloat(readText('/proc/uptime')) * 1000 - Number(start) * TICK_MS));
}

/** The process itself, its parent and so on. */
export function lineageOf(process: ProcessStat): ProcessStat[] {
  const lineage = [process];
  for (let next = readStat(process.parent); next !== undefined; next = readStat(next.parent)) {
    // A parent that is younger than its child is another process with a reused pid.
    if (Number(next.start) > Number(lineage.at(-1)?.start) || lineage.some(({ pid }) => pid === next?.pid)) break;
    lineage.push(next);
  }
  return lineage;
}

/** The time for which the process's threads have run or waited for a CPU. Without schedstat it is only the former. */
export function readDemandMs({ pid, cpuMs }: ProcessStat): number {
  const waitedNs = numbersIn(`/proc/${pid}/task`).map((thread) =>
    Number(readText(`/proc/${pid}/task/${thread}/schedstat`).split(' ')[1] ?? 0),
  );
  return waitedNs.reduce((sum, ns) => sum + ns / 1e6, cpuMs);
}
