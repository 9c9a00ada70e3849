// Reads what a run request takes from its deputy's process, apart from the caller's identity.
import { processState, readStat } from '../../../system/linux/process/process-state.ts';
import { unreadable } from '../../../system/linux/process/task-files.ts';
import type { Caller } from './caller.ts';

interface CallerFacts {
  readonly parent: number;
  readonly nice: number;
  /** The start time of its batch, from /proc/PID/stat. */
  readonly batchStart: string | undefined;
}

const known = new WeakMap<Caller, CallerFacts>();

/** The facts are read once for each connection, because all next commands of a job use the same one. */
export function factsOf(caller: Caller, { batchPid }: { readonly batchPid: number | undefined }): CallerFacts {
  const facts = known.get(caller) ?? readFacts(caller.pid, batchPid);
  known.set(caller, facts);
  return facts;
}

function readFacts(pid: number, batchPid: number | undefined): CallerFacts {
  const { parent, nice } = readStat(pid) ?? unreadable(pid, 'stat');
  return { parent, nice, batchStart: batchPid === undefined ? undefined : processState(batchPid)?.start };
}
