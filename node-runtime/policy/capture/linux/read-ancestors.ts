// Finds out which ancestors of a process only wait for it.
import type { ProcessStat } from '../../../common/base/process-stat.ts';
import { waitsInPselect } from '../../../common/guesses/programs.ts';
import { readBlockedCalls } from '../../../system/linux/process/blocked-calls.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import type { Outsider } from '../core/surroundings.ts';
import { lineageOf } from './read-stat.ts';

/** pause, wait4, rt_sigtimedwait, rt_sigsuspend and waitid. */
const WAITS = new Set([34, 61, 128, 130, 247]);
const PSELECT6 = 270;

/** An ancestor is `waiting` if it and each process below it has one thread, which waits for its only child. */
export async function readAncestors(process: ProcessStat): Promise<Map<number, Outsider['relation']>> {
  const relations = new Map<number, Outsider['relation']>();
  let isWaiting = true;
  for (const ancestor of lineageOf(process).slice(1)) {
    isWaiting &&= await waitsForOnlyChild(ancestor);
    relations.set(ancestor.pid, isWaiting ? 'waiting' : 'ancestor');
  }
  return relations;
}

async function waitsForOnlyChild({ pid, name }: ProcessStat): Promise<boolean> {
  if (readText(`/proc/${pid}/task/${pid}/children`).trim().includes(' ')) return false;
  const [call, ...others] = await readBlockedCalls(pid);
  const isWait = call !== undefined && (WAITS.has(call.number) || (call.number === PSELECT6 && waitsInPselect(name)));
  return isWait && others.length === 0;
}
