// Finds the processes that share memory or semaphores, and can therefore migrate only together.
import type { ProcessStat } from '../../../common/base/process-stat.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { MEMORY_FILE } from '../core/process.ts';
import { readDescendants } from './read-process.ts';
import { lineageOf, readOwner } from './read-stat.ts';

/** The topmost ancestor that shares memory with the process, or else the process itself. */
export async function groupLeaderOf(process: ProcessStat, uid: number): Promise<ProcessStat> {
  const ancestors = () => lineageOf(process).filter(({ pid }) => pid !== process.pid && readOwner(pid) === uid);
  return (await sharersAmong(process, ancestors)).at(-1) ?? process;
}

/** The descendants that share memory with the process. */
export function groupMembersOf(process: ProcessStat): Promise<ProcessStat[]> {
  return sharersAmong(process, () => readDescendants(process, C_CONSTANTS.MAX_CAPTURED_PROCESSES).slice(1));
}

async function sharersAmong({ pid }: ProcessStat, candidates: () => readonly ProcessStat[]): Promise<ProcessStat[]> {
  const own = await sharedMemoryOf(pid);
  const sharers: ProcessStat[] = [];
  for (const other of own.size === 0 ? [] : candidates())
    if ([...(await sharedMemoryOf(other.pid))].some((file) => own.has(file))) sharers.push(other);
  return sharers;
}

async function sharedMemoryOf(pid: number): Promise<Set<string | undefined>> {
  const mappings = await readMappings(pid, 'maps');
  const shared = mappings.filter(({ name, permissions }) => permissions.endsWith('s') && MEMORY_FILE.test(name));
  return new Set(shared.map(({ file }) => file));
}
