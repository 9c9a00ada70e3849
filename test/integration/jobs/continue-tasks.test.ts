// Tests that a restored job is continued even if one of its tasks has had no CPU yet in order to stop.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { continueTasks } from '#runtime/jobs/host/tasks/continue-tasks.ts';
import type { Guest } from '#runtime/jobs/host/guest.ts';
import { readTask } from '#runtime/system/linux/process/task-facts.ts';

const ROUNDS = 10;

/** Starts a loop on the first CPU. Unlike a shell, it has no handler for SIGCHLD. */
function startLoop(...prefix: string[]) {
  return spawn('taskset', ['-c', '0', ...prefix, 'perl', '-e', '$| = 1; print "ready"; 1 while 1']);
}

test('a task that is still on its way to its stop does not stay stopped', async (t) => {
  const [task, rival] = [startLoop('chrt', '--idle', '0'), startLoop()];
  t.teardown(() => [task, rival].forEach((child) => void child.kill('SIGKILL')));
  rival.kill('SIGSTOP');
  await once(task.stdout, 'data');
  const pid = task.pid as number;
  const guest = { spec: {}, record: { state: 'prepared', stopped: [] }, cgroup: { pids: () => [pid] } };
  for (let round = 0; round < ROUNDS; round++) {
    rival.kill('SIGCONT');
    await wait(10);
    task.kill('SIGSTOP');
    await continueTasks(guest as unknown as Guest);
    rival.kill('SIGSTOP');
    await wait(100);
    t.is(readTask(pid)?.state, 'R');
  }
});
