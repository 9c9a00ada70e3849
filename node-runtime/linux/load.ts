import os from 'node:os';
import type { MemberLoad } from '../model/guest.ts';
import { availableBytes } from './memory-state.ts';
import { readBytes } from './read-text.ts';

/** Processes that run or wait for a CPU now, this reader itself not counted. */
function runnable(): number {
  const found = /^procs_running (\d+)/m.exec(readBytes('/proc/stat'));
  return Math.max(0, Number(found?.[1] ?? 1) - 1);
}

/** How busy this machine is now. */
export function machineLoad(): Pick<MemberLoad, 'runnable' | 'cpus' | 'freeBytes'> {
  return { runnable: runnable(), cpus: os.availableParallelism(), freeBytes: availableBytes() };
}
