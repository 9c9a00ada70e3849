// The limit of the waits of detached work, on a virtual clock.
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { VirtualClock } from '#runtime/policy/balance/simulator/virtual-clock.ts';
import { Store } from '#runtime/tools/client/store/store.ts';
import { JobTroubles } from '#runtime/tools/commands/slurm/supervise/job-troubles.ts';
import { type Job, troubleOf } from '#runtime/tools/commands/slurm/tasks.ts';
import { SweepWaits } from '#runtime/tools/commands/sweeps/sweep-waits.ts';

async function passHours(clock: VirtualClock, hours: number): Promise<void> {
  for (let step = 0; step < 4 * hours; step++) {
    await setImmediate();
    clock.pass(900_000);
  }
  await setImmediate();
}

const failWith = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }));

test('a sweep waits 24 hours for space, and not at all after another error', async (t) => {
  const clock = new VirtualClock();
  const waits = new SweepWaits(clock, new AbortController().signal);
  await t.throwsAsync(waits.persist(failWith('EACCES')), { code: 'EACCES' });
  const ended = t.throwsAsync(waits.persist(failWith('EDQUOT')), { message: /24 hours: EDQUOT/ });
  await passHours(clock, 23);
  t.is(waits.reason, 'EDQUOT');
  await passHours(clock, 2);
  t.is(waits.reason, undefined);
  await ended;
});

test('the end of a wait does not end a job that still runs, as while home is offline', async (t) => {
  const clock = new VirtualClock();
  const waits = new SweepWaits(clock, new AbortController().signal);
  waits.running.add(1);
  const ended = t.throwsAsync(waits.persist(failWith('ENOSPC')));
  await passHours(clock, 72);
  t.is(waits.reason, 'ENOSPC');
  waits.running.clear();
  await passHours(clock, 1);
  await ended;
});

test('an array waits 24 hours for a member, and then all of its jobs fail', async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-waits-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  using store = new Store(directory);
  const clock = new VirtualClock();
  const troubles = new JobTroubles({ store, clock, members: { canTake: async () => false }, onDue() {} });
  const job = { number: 7, definition: { runOptions: [] } } as unknown as Job;
  t.true(troubles.hold(job, 'n1 is off'));
  await passHours(clock, 23.5);
  t.deepEqual([troubles.holds(job), troubleOf(store, 7)], [true, 'n1 is off']);
  await passHours(clock, 1);
  t.deepEqual(
    [troubles.holds(job), troubles.hold(job, 'n1 is off'), troubles.hold(job, 'n1 is off')],
    [false, false, false],
  );
});
