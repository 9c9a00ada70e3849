// A host measures a guest again as soon as it has run, and rarely while it sleeps.
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import type { GuestCgroup } from '#runtime/jobs/host/linux/guest-cgroup.ts';
import { UsageCache } from '#runtime/jobs/host/resources/usage-cache.ts';
import { isTaskActive } from '#runtime/system/linux/process/process-state.ts';

/** Returns the times at which a guest with this one thread is measured. It runs just before `ranAtMs`. */
function measuredAt(thread: number, timesMs: readonly number[], ranAtMs?: number): number[] {
  const cache = new UsageCache<number>();
  const cgroup = { usedUs: 5, threads: () => [thread] };
  const results = timesMs.map((atMs) => {
    if (atMs === ranAtMs) cgroup.usedUs++;
    return cache.of(cgroup as GuestCgroup, atMs, () => atMs);
  });
  return [...new Set(results)];
}

test('a sleeping guest is measured again when it has run, or after ten seconds', async (t) => {
  const child = spawn('sleep', ['100']);
  t.teardown(() => child.kill());
  const pid = child.pid as number;
  do await sleep(200);
  while (isTaskActive(pid));
  t.deepEqual(measuredAt(pid, [0, 1000, 2000, 3000, 11_000]), [0, 1000, 11_000]);
  t.deepEqual(measuredAt(pid, [0, 1000, 2000, 3000], 3000), [0, 1000, 3000]);
});

test('a guest that waits for a CPU is measured every time', (t) => {
  const child = spawn('sh', ['-c', 'while :; do :; done']);
  t.teardown(() => child.kill());
  t.deepEqual(measuredAt(child.pid as number, [0, 1000, 2000]), [0, 1000, 2000]);
});
