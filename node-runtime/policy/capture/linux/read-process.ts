// Reads the confinement, memory map and other state of a process from /proc.
import { setTimeout as wait } from 'node:timers/promises';
import type { ProcessStat } from '../../../common/base/process-stat.ts';
import { parseLimits } from '../../../jobs/job/linux/process-limits.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';
import { readStat } from '../../../system/linux/process/process-state.ts';
import { readLabel } from '../../../system/linux/process/task-facts.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { type Confinement, fieldOf, maskOf } from '../core/confinement.ts';
import type { ProcessFacts } from '../core/process.ts';
import { parseTimers } from '../core/timers.ts';
import { hasMemory, numbersIn, ownerOfFile, readStrings } from './read-stat.ts';
import { readTaskLink, readTaskLinks } from '../../../system/linux/process/task-files.ts';

const REAPING = { intervalMs: 10, timeoutMs: 1000 } as const;
const NAMESPACES = ['user', 'mnt', 'pid', 'pid_for_children', 'net', 'ipc', 'uts', 'cgroup', 'time'];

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

/**
 * Leaves out the descendants that have exited or begun another program since they were listed, and theirs. One that its
 * parent does not wait for soon remains, as a zombie.
 */
export async function withoutChanged(tree: readonly ProcessStat[]): Promise<ProcessStat[]> {
  const exists = ({ pid, start }: ProcessStat) => readStat(pid)?.start === start;
  const [first, ...descendants] = tree as [ProcessStat, ...ProcessStat[]];
  const exiting = descendants.filter(({ pid }) => !hasMemory(pid));
  for (let waitedMs = 0; waitedMs < REAPING.timeoutMs && exiting.some(exists); waitedMs += REAPING.intervalMs)
    await wait(REAPING.intervalMs);
  const remaining = [first];
  for (const child of descendants)
    if (isUnchanged(child) && remaining.some(({ pid }) => pid === child.parent)) remaining.push(child);
  return remaining;
}

/** An exec chooses a new stack, and sets the end of the code last. */
function isUnchanged(before: ProcessStat): boolean {
  const now = readStat(before.pid);
  if (now?.start !== before.start) return false;
  if (before.state === 'Z') return true;
  return before.codeEnd !== 0 && now.codeEnd === before.codeEnd && now.stackStart === before.stackStart;
}

export function readConfinement(pid: number): Confinement {
  const others = numbersIn(`/proc/${pid}/task`).filter((thread) => thread !== pid);
  const [theirs, ours] = [readTaskLinks(pid, 'ns'), readTaskLinks(process.pid, 'ns')];
  return {
    threads: [pid, ...others].map((thread) => readText(`/proc/${pid}/task/${thread}/status`)).filter(Boolean),
    procOwner: ownerOfFile(`/proc/${pid}/status`) ?? 0,
    ownNamespaces: NAMESPACES.filter((type) => theirs.get(type) !== ours.get(type)),
    isChrooted: readTaskLink(pid, 'root') !== '/',
    label: readLabel(pid),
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
    executable: readTaskLink(pid, 'exe'),
    cwd: readTaskLink(pid, 'cwd'),
    umask: Number.parseInt(fieldOf(status, 'Umask') || '22', 8),
    limits: parseLimits(readText(`/proc/${pid}/limits`)),
    handledSignals: maskOf(status, 'SigCgt') | maskOf(status, 'SigIgn'),
    timers: parseTimers(readText(`/proc/${pid}/timers`)),
    oomScoreAdj: Number(readText(`/proc/${pid}/oom_score_adj`)),
    mappings: await readMappings(pid, 'smaps'),
  };
}
