// Reads the confinement, memory map and other state of a process from /proc.
import { readlinkSync } from 'node:fs';
import type { ProcessStat } from '../../../common/base/process-stat.ts';
import { parseLimits } from '../../../jobs/job/linux/process-limits.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';
import { readStat } from '../../../system/linux/process/process-state.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { type Confinement, fieldOf, maskOf } from '../core/confinement.ts';
import type { ProcessFacts } from '../core/process.ts';
import { parseTimers } from '../core/timers.ts';
import { numbersIn, ownerOfFile, readStrings } from './read-stat.ts';

const NAMESPACES = ['user', 'mnt', 'pid', 'pid_for_children', 'net', 'ipc', 'uts', 'cgroup', 'time'];

/** Returns the target of a link in /proc, or '' if it is gone. */
export function readLink(file: string): string {
  try {
    return readlinkSync(file, 'latin1');
  } catch {
    return '';
  }
}

/** The process and its descendants, with parents first. It stops after more than `max` processes. */
export function readDescendants(first: ProcessStat, max: number): ProcessStat[] {
  const all = [first];
  for (const { pid } of all) {
    if (all.length > max) break;
    const lists = numbersIn(`/proc/${pid}/task`).map((thread) => readText(`/proc/${pid}/task/${thread}/children`));
    const children = lists.join(' ').split(' ').filter(Boolean);
    all.push(...children.flatMap((child) => readStat(Number(child)) ?? []));
  }
  return all;
}

export function readConfinement(pid: number): Confinement {
  const others = numbersIn(`/proc/${pid}/task`).filter((thread) => thread !== pid);
  const label = readText(`/proc/${pid}/attr/apparmor/current`) || readText(`/proc/${pid}/attr/current`);
  return {
    threads: [pid, ...others].map((thread) => readText(`/proc/${pid}/task/${thread}/status`)).filter(Boolean),
    procOwner: ownerOfFile(`/proc/${pid}/status`) ?? 0,
    ownNamespaces: NAMESPACES.filter(
      (type) => readLink(`/proc/${pid}/ns/${type}`) !== readLink(`/proc/self/ns/${type}`),
    ),
    isChrooted: readLink(`/proc/${pid}/root`) !== '/',
    label: label.replace(/[\n\0]/g, ''),
  };
}

/** Reads everything except the descriptors. */
export async function readProcess(stat: ProcessStat): Promise<Omit<ProcessFacts, 'descriptors'>> {
  const { pid } = stat;
  const status = readText(`/proc/${pid}/status`);
  const ids = (name: string) => fieldOf(status, name).split(/\s+/).filter(Boolean).map(Number);
  return {
    ...stat,
    user: { uid: ids('Uid')[0] ?? 0, gid: ids('Gid')[0] ?? 0, groups: ids('Groups') },
    argv: await readStrings(pid, 'cmdline'),
    executable: readLink(`/proc/${pid}/exe`),
    cwd: readLink(`/proc/${pid}/cwd`),
    umask: Number.parseInt(fieldOf(status, 'Umask') || '22', 8),
    limits: parseLimits(readText(`/proc/${pid}/limits`)),
    handledSignals: maskOf(status, 'SigCgt') | maskOf(status, 'SigIgn'),
    timers: parseTimers(readText(`/proc/${pid}/timers`)),
    oomScoreAdj: Number(readText(`/proc/${pid}/oom_score_adj`)),
    mappings: await readMappings(pid, 'smaps'),
  };
}
