// Signals for a job on a silent host arrive before its writes, also if home's agent is killed at any time.
import test from 'ava';
import { endOf } from '#runtime/jobs/job/core/job-state.ts';
import { LaptopRoom } from '../../../../../helpers/jobs/move-room/laptop-room.ts';

const [SIGINT, SIGTERM] = [2, 15];

async function signalledWhileAway(signal) {
  const room = new LaptopRoom();
  const [{ id, deputy }, other] = [await room.run('n1', { pid: 5001 }), await room.run('n1', { pid: 5002 })];
  await room.clock.passGently(3000);
  room.goAway();
  await room.clock.passGently(1500);
  await room.outcome(room.home.lateSignals(id, deputy.token, [signal]));
  await room.clock.passGently(30_000);
  return { room, id, writesOf: (job = id) => room.files.written(job).length, other: other.id };
}

for (const killedAtMs of [undefined, 0, 1000, 2000, 3000, 5000, 8000]) {
  const when = killedAtMs === undefined ? '' : `, with the agent killed ${killedAtMs} ms after the return`;
  const comeBack = async (room) => {
    room.comeBack();
    if (killedAtMs !== undefined) room.clock.after(killedAtMs, () => room.killAgent('home'));
    await room.clock.passGently(60_000);
  };

  test(`a job that a waiting signal ends writes nothing more${when}`, async (t) => {
    const { room, id, writesOf, other } = await signalledWhileAway(SIGTERM);
    const before = [writesOf(), writesOf(other)];
    await comeBack(room);
    t.is(room.deputies.told.get(id)?.status, 128 + SIGTERM);
    t.is(writesOf(), before[0]);
    t.true(writesOf(other) > before[1]);
    t.is(room.copies().length, 1);
  });

  test(`a job that handles a waiting signal goes on${when}`, async (t) => {
    const { room, id, writesOf } = await signalledWhileAway(SIGINT);
    const before = writesOf();
    await comeBack(room);
    t.deepEqual(room.home.jobs().map(endOf), [undefined, undefined]);
    t.true(writesOf() > before);
    t.is(room.deputies.all.get(id).stream, room.member('n1').host.overlay);
  });
}

test('a signal that is late on a host that answers holds nothing up', async (t) => {
  const room = new LaptopRoom();
  const job = await room.run('n1');
  await room.outcome(room.home.lateSignals(job.id, job.deputy.token, [SIGTERM]));
  await room.clock.passGently(20_000);
  t.deepEqual([endOf(job), room.deputies.warnings], [undefined, []]);
});
