// Continues the tasks that CRIU has left stopped.
import { constants } from 'node:os';
import { readText } from '../../../system/linux/files/read-text.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { readTask } from '../../../system/linux/process/task-facts.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import type { Guest } from '../guest.ts';
import { isStopped, tasksOf } from './guest-tasks.ts';
import { GUEST_HOOKS } from '../hooks.ts';

const TIMEOUT_MS = 20_000;

/** Continues all tasks except those that were already stopped before the migration. */
export async function continueTasks(guest: Guest): Promise<void> {
  const waiting = tasksOf(guest).filter((task) => waits(guest, task) && !guest.record.stopped.includes(task.hostPid));
  const programs = waiting.filter(({ pid }) => pid !== 1);
  for (const hook of GUEST_HOOKS) {
    const continuing = hook.continueTasks?.(guest, programs);
    if (continuing !== undefined) return await continuing;
  }
  // Starting the shim lengthens the pause, and most programs ignore both signals.
  const rest = programs.some(noticesStops) ? await continueUnnoticed(guest, waiting, programs) : waiting;
  // A parent that runs before its child could report the child's stop.
  for (const { hostPid } of rest.toSorted((a, b) => b.pid - a.pid)) process.kill(hostPid, 'SIGCONT');
}

/**
 * A task that needs a CPU in order to stop waits too. CRIU has just released it with a SIGSTOP pending or, after a whole
 * dump or restore, a tracer that has written its registers or locks.
 */
function waits({ record }: Guest, task: TaskStatus): boolean {
  if (task.state !== 'R') return isStopped(task);
  const isPending = () => hasSignal(task, /^(?:Sig|Shd)Pnd:\t(\w+)$/gm, bitOf('SIGSTOP'));
  return (
    record.state === 'prepared' || record.state === 'dumped' || isPending() || readTask(task.hostPid)?.state === 'T'
  );
}

/** Returns the tasks that still wait afterwards. */
async function continueUnnoticed(
  guest: Guest,
  waiting: readonly TaskStatus[],
  programs: readonly TaskStatus[],
): Promise<TaskStatus[]> {
  await runShim({ args: ['continue', ...programs.map(({ hostPid }) => String(hostPid))], timeoutMs: TIMEOUT_MS });
  const stopped = new Set(tasksOf(guest).flatMap((task) => (isStopped(task) ? task.hostPid : [])));
  return waiting.filter(({ pid, hostPid }) => pid === 1 || stopped.has(hostPid));
}

/** Whether the task has a handler for SIGCHLD or SIGCONT, or blocks one to read it later. */
function noticesStops(task: TaskStatus): boolean {
  return hasSignal(task, /^Sig(?:Cgt|Blk):\t(\w+)$/gm, bitOf('SIGCHLD') | bitOf('SIGCONT'));
}

/** Whether one of the masks that the pattern finds in the task's status has one of these bits. */
function hasSignal({ hostPid }: TaskStatus, pattern: RegExp, bits: bigint): boolean {
  const masks = readText(`/proc/${hostPid}/status`).matchAll(pattern);
  return [...masks].some(([, mask]) => (BigInt(`0x${mask}`) & bits) !== 0n);
}

function bitOf(signal: 'SIGCHLD' | 'SIGCONT' | 'SIGSTOP'): bigint {
  return 1n << BigInt(constants.signals[signal] - 1);
}
