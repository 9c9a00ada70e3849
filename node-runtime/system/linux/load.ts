// Reads this machine's current load.
import os from 'node:os';
import type { MemberLoad } from '../../common/model/job/guest.ts';
import { availableBytes } from './memory-state.ts';
import { readBytes } from './files/read-text.ts';

/** The number of tasks that are running or waiting for a CPU, not counting the reader. */
function runnable(): number {
  const found = /^procs_running (\d+)/m.exec(readBytes('/proc/stat'));
  return Math.max(0, Number(found?.[1] ?? 1) - 1);
}

export function machineLoad(): Pick<MemberLoad, 'runnable' | 'cpus' | 'freeBytes'> {
  return { runnable: runnable(), cpus: os.availableParallelism(), freeBytes: availableBytes() };
}
