// Lists the tasks of a guest, and waits for them to stop.
import { pollUntil } from '../../../common/base/poll-until.ts';
import { readTask } from '../../../system/linux/process/task-facts.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import type { Guest } from '../guest.ts';

const STOP_TIMEOUT_MS = 5000;
const STOP_POLL_MS = 2;

/** Returns the guest's current processes. */
export function tasksOf(guest: Guest): TaskStatus[] {
  return guest.cgroup.pids().flatMap((pid) => readTask(pid) ?? []);
}

export function isStopped({ state }: TaskStatus): boolean {
  return state === 'T';
}

/**
 * CRIU releases the tasks with a SIGSTOP pending, and on a busy CPU not all of them have stopped yet. This gives up
 * silently after a timeout; the target's check reports a task that never stops.
 */
export async function untilStopped(guest: Guest): Promise<void> {
  const { clock } = guest.context;
  await pollUntil(() => tasksOf(guest).every(isStopped), {
    clock,
    intervalMs: STOP_POLL_MS,
    timeoutMs: STOP_TIMEOUT_MS,
  });
}

/** Returns the PIDs, as seen inside the job, of the tasks that were already stopped before the migration. */
export function insideStopped(guest: Guest): number[] {
  const { stopped } = guest.record;
  return tasksOf(guest).flatMap((task) => (stopped.includes(task.hostPid) ? [task.pid] : []));
}
