// Continues the tasks that CRIU has left stopped.
import { constants } from 'node:os';
import { readText } from '../linux/read-text.ts';
import { runShim } from '../linux/shim.ts';
import type { TaskStatus } from '../model/task.ts';
import type { Guest } from './guest.ts';
import { isStopped, tasksOf } from './quiesce-guest.ts';
import { runGuard } from './guard.ts';
import { guardOf } from './guard-state.ts';

const TIMEOUT_MS = 20_000;
const STOP_SIGNALS = (1n << BigInt(constants.signals.SIGCHLD - 1)) | (1n << BigInt(constants.signals.SIGCONT - 1));

/** Continues all tasks except those that were already stopped before the migration. */
export async function continueTasks(guest: Guest): Promise<void> {
  const waiting = () => tasksOf(guest).filter((one) => isStopped(one) && !guest.record.stopped.includes(one.hostPid));
  const programs = waiting().filter(({ pid }) => pid !== 1);
  if (guest.spec.guard !== undefined) return await continueGuarded(guest, programs);
  // Starting the shim lengthens the pause, and most programs ignore both signals.
  if (programs.some(noticesStops))
    await runShim({ args: ['continue', ...programs.map(({ hostPid }) => String(hostPid))], timeoutMs: TIMEOUT_MS });
  // A parent that runs before its child could report the child's stop.
  for (const { hostPid } of waiting().toSorted((a, b) => b.pid - a.pid)) process.kill(hostPid, 'SIGCONT');
}

/** The previous agent may have started the guard already. */
async function continueGuarded(guest: Guest, programs: readonly TaskStatus[]): Promise<void> {
  const pids = programs.map(({ hostPid }) => String(hostPid));
  if (guardOf(guest) === undefined) await runGuard(guest, ['continue', ...pids], []);
  for (const { pid, hostPid } of tasksOf(guest)) if (pid === 1) process.kill(hostPid, 'SIGCONT');
}

/** Whether the task has a handler for SIGCHLD or SIGCONT, or blocks one to read it later. */
function noticesStops({ hostPid }: TaskStatus): boolean {
  const masks = readText(`/proc/${hostPid}/status`).matchAll(/^Sig(?:Cgt|Blk):\t(\w+)$/gm);
  return [...masks].some(([, mask]) => (BigInt(`0x${mask}`) & STOP_SIGNALS) !== 0n);
}
