// Reads what a run request takes from its deputy's process, apart from the caller's identity.
import os from 'node:os';
import { processState, readStat } from '../../../system/linux/process/process-state.ts';
import { unreadable } from '../../../system/linux/process/task-files.ts';
import type { RunRequest } from '../wire/decode.ts';
import type { Caller } from './caller.ts';

interface CallerFacts {
  readonly parent: number;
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

/** The deputy of a new job would inherit its batch's present value, so a next command counts that too. */
export function niceOf(caller: Caller, request: Pick<RunRequest, 'batchPid' | 'next'>): number {
  const pids = request.next === undefined ? [caller.pid] : [caller.pid, factsOf(caller, request).parent];
  return Math.max(...pids.map((pid) => os.getPriority(pid)));
}

function readFacts(pid: number, batchPid: number | undefined): CallerFacts {
  const { parent } = readStat(pid) ?? unreadable(pid, 'stat');
  return { parent, batchStart: batchPid === undefined ? undefined : processState(batchPid)?.start };
}
