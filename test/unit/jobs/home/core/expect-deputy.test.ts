// The log gate must wait for a job's deputy again before the job continues, whatever has paused it.
import test from 'ava';
import { sleep } from '#runtime/common/base/clock.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const EXPECTED = 'the deputy is expected';
const STEPS = new Set(['dump is answered', 'restore is answered', EXPECTED, 'go is asked', 'resume is asked']);

/** Returns the steps that pause and continue a job with a checkpoint during `act`. */
async function stepsOf(act: (room: MoveRoom, job: Job) => Promise<unknown>) {
  const room = new MoveRoom();
  room.member('n1').place = { runnable: 0 };
  for (const name of ['home', 'n2']) room.member(name).place = { runnable: 5 };
  const job = await room.run('best', { recovery: { checkpointMs: 3_600_000 } });
  await room.outcome(room.home.checkpoints.take(job, { stops: false }));
  await room.clock.passGently(10_000);
  room.points.length = 0;
  room.deputies.onExpect = () => sleep(room.clock, 500).then(() => void room.points.push(EXPECTED));
  await room.outcome(act(room, job));
  await room.clock.passGently(10_000);
  return room.points.filter((point) => STEPS.has(point));
}

const move = (room: MoveRoom, job: Job) => room.home.move(job, { member: room.member('n2').host.overlay });

test('the deputy is expected before a job continues on its target', async (t) => {
  t.deepEqual(await stepsOf(move), ['dump is answered', 'restore is answered', EXPECTED, 'go is asked']);
});

test('the deputy is expected before a job continues after an aborted migration', async (t) => {
  const steps = await stepsOf((room, job) => {
    room.member('n2').host.faults.push({ on: 'restore', what: 'fails' });
    return t.throwsAsync(move(room, job));
  });
  t.deepEqual(steps, ['dump is answered', 'restore is answered', EXPECTED, 'resume is asked']);
});

test('the deputy is expected before a job continues after a checkpoint', async (t) => {
  const steps = await stepsOf((room, job) => room.home.checkpoints.take(job, { stops: false }));
  t.deepEqual(steps.slice(0, 3), ['dump is answered', EXPECTED, 'resume is asked']);
});

test('the deputy is expected before a lost job continues from its checkpoint', async (t) => {
  const steps = await stepsOf(async (room, job) => {
    room.powerOff('n1');
    await sleep(room.clock, 13_000);
    await room.home.forget(job);
  });
  t.deepEqual(steps, ['restore is answered', EXPECTED, 'go is asked']);
});
