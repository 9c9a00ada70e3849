// The agent keeps answering while it inspects a job with thousands of tasks.
import test from 'ava';
import { mapTasks } from '#runtime/jobs/host/tasks/map-tasks.ts';

test('other work runs long before all tasks are inspected, and the results keep their order', async (t) => {
  const pids = Array.from({ length: 1001 }, (_, pid) => pid);
  let inspected = 0;
  const answeredAfter = new Promise<number>((resolve) => void setImmediate(() => resolve(inspected)));
  t.deepEqual(await mapTasks(pids, async (pid) => (inspected++, pid)), pids);
  t.true((await answeredAfter) < 20);
});
