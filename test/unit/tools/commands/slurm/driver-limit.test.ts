// How many Slurm jobs that submit others run at once.
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { driversAmong, JobLimit, roomForDriver } from '#runtime/tools/commands/slurm/supervise/driver-limit.ts';
import type { Job } from '#runtime/tools/commands/slurm/tasks.ts';

const job = (number: number, definition = {}) => ({ number, definition }) as Job;
const OUTER = job(1, { submitsJobs: true });
const INNER = job(2, { submitsJobs: true, parent: { number: 1, depth: 1 } });

test('drivers are bounded by the CPUs and by a third of the limit on jobs, but one always runs', (t) => {
  t.deepEqual(
    [2400, 12, 4, 2].map((limit) => roomForDriver(OUTER, [], 9, limit)),
    [9, 4, 1, 1],
  );
  t.is(roomForDriver(job(5), [OUTER, OUTER], 9, 12), 2);
});

test('drivers leave room for the drivers that they have submitted', (t) => {
  const active = [OUTER, OUTER, OUTER, OUTER];
  t.deepEqual(
    [OUTER, INNER].map((each) => roomForDriver(each, active, 9, 12)),
    [0, 2],
  );
});

test('a job whose call of sbatch is in another script is a driver while its jobs are open', (t) => {
  const open = [OUTER, job(3), job(4, { parent: { number: 3, depth: 1 } })];
  t.deepEqual(open.map(driversAmong(open)), [true, true, false]);
});

test('the limit is unknown until the agent has answered or failed', async (t) => {
  let reads = 0;
  const limits = [() => Promise.resolve(4), () => Promise.reject(new Error('no agent'))].map(
    (read) => new JobLimit(read, () => (reads += 1)),
  );
  const values = () => limits.map((limit) => limit.current());
  t.deepEqual([...values(), ...values()], [undefined, undefined, undefined, undefined]);
  await setImmediate();
  t.deepEqual([...values(), reads], [4, 200, 2]);
});
