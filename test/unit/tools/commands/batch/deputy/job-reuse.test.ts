// Which command of a batch gets an idle job, and when a job ends instead.
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { JobReuse } from '#runtime/tools/commands/batch/deputy/job-reuse.ts';

/** A batch with a window of 20 commands in a room of 8 slots. A job that is told to end frees its slot. */
function fullRoom({ isReportLate = false } = {}) {
  const reuse = new JobReuse();
  const room = { running: [], queue: [], newJobs: 0, order: [], reports: [] };
  let freeSlots = 8;
  const schedule = () => {
    for (; freeSlots > 0 && room.queue.length > 0; freeSlots--) run(room.queue.shift());
  };
  const end = () => {
    freeSlots++;
    setImmediate(schedule);
  };
  const run = (command) => {
    room.running.push(command);
    room.order.push(command.seq);
    command.turn.started();
  };
  let seq = 0;
  const submit = async () => {
    const own = ++seq;
    const turn = await reuse.nextTurn();
    const job = turn.takeIdle();
    if (job !== undefined) return run({ seq: own, turn, job });
    room.newJobs++;
    room.queue.push({ seq: own, turn, job: { exit: Promise.resolve(), answer: end } });
    schedule();
    const report = () => room.queue.some((command) => command.turn === turn) && turn.setQueued(true);
    if (isReportLate) room.reports.push(report);
    else report();
  };
  const finishOne = async (at = 0) => {
    const [{ turn, job }] = room.running.splice(at, 1);
    reuse.offer(job);
    turn[Symbol.dispose]();
    void submit();
    await new Promise((resolve) => setImmediate(resolve));
  };
  for (let count = 0; count < 20; count++) void submit();
  return { reuse, room, finishOne, addSlot: end };
}

test('the queue of a batch of short commands drains, and the commands start in order', async (t) => {
  const { reuse, room, finishOne } = fullRoom();
  await new Promise((resolve) => setImmediate(resolve));
  t.is(room.queue.length, 12);
  for (let count = 0; count < 3000; count++) await finishOne();
  t.true(room.queue.length <= 2, `${room.queue.length} commands are queued`);
  t.true(room.newJobs < 100, `${room.newJobs} jobs`);
  t.true(room.order.every((seq, position) => Math.abs(position + 1 - seq) <= 1));
  await reuse.close();
});

test('commands that wait for all earlier ones never take every slot, although home reports a wait late', async (t) => {
  for (let last = 9; last < 60; last++) {
    const { reuse, room, finishOne } = fullRoom({ isReportLate: true });
    await new Promise((resolve) => setImmediate(resolve));
    const early = () => room.running.findIndex(({ seq }) => seq <= last);
    while (early() >= 0) {
      while (early() >= 0) await finishOne(early());
      for (const report of room.reports.splice(0)) report();
      await new Promise((resolve) => setImmediate(resolve));
    }
    t.is(room.order.filter((seq) => seq <= last).length, last);
    await reuse.close();
  }
});

test('a batch goes on probing after a queued command has got a new slot', async (t) => {
  const { reuse, room, finishOne, addSlot } = fullRoom();
  await new Promise((resolve) => setImmediate(resolve));
  for (let count = 0; count < 100; count++) await finishOne();
  while (room.queue.length === 0) await sleep(20);
  for (let count = 0; count < 4; count++) addSlot();
  for (const end = performance.now() + 60_000; room.running.length < 12 && performance.now() < end; await sleep(20))
    if (room.running.length > 8) await finishOne();
  t.is(room.running.length, 12);
  await reuse.close();
});

test('tries that cannot start cost the batch its slots only for a while', async (t) => {
  const { reuse, room, finishOne } = fullRoom();
  await new Promise((resolve) => setImmediate(resolve));
  for (let count = 0; count < 3; count++) reuse.turnForNewJob().setQueued(true);
  const used = [];
  while (used.length < 15) {
    await finishOne();
    used.push(room.running.length);
  }
  t.true(Math.min(...used) < 8);
  for (const until = performance.now() + 60_000; room.running.length < 8 && performance.now() < until; )
    await finishOne();
  t.is(room.running.length, 8);
  await reuse.close();
});
