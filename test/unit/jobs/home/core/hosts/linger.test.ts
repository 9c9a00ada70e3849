// How long a host keeps a user's file access after that user's last job.
import test from 'ava';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import { hasEnded } from '#runtime/jobs/job/core/job-state.ts';

const accessOf = (room: MoveRoom) => room.kernel.access.get(`1000 ${room.member('n1').host.overlay}`) ?? 'fenced';

function newRoom(lingerMs = 30_000): MoveRoom {
  const room = new MoveRoom();
  room.settings = { ...room.settings, lingerMs };
  return room;
}

/** Ends the job as its deputy does when the shim has reported the status. */
async function exit(room: MoveRoom, job: Job, status = 0): Promise<void> {
  room.home.ended(job.id, job.deputy.token, status);
  await room.clock.passGently(1000);
}

async function lingering(): Promise<MoveRoom> {
  const room = newRoom();
  await exit(room, await room.run('n1'));
  return room;
}

test('a host keeps its access for 30 s after the last job', async (t) => {
  const room = await lingering();
  await room.clock.passGently(20_000);
  await exit(room, await room.run('n1', { pid: 2 }));
  await room.clock.passGently(28_000);
  t.deepEqual([accessOf(room), room.journal.size], ['granted', 0]);
  await room.clock.passGently(2000);
  t.is(accessOf(room), 'fenced');
});

test('a job that runs for longer than the linger keeps its access', async (t) => {
  const room = await lingering();
  await room.run('n1', { pid: 2 });
  await room.clock.passGently(100_000);
  t.is(accessOf(room), 'granted');
});

test('with a linger of 0, access ends with the job', async (t) => {
  const room = newRoom(0);
  await exit(room, await room.run('n1'));
  t.is(accessOf(room), 'fenced');
});

const ENDINGS: Readonly<Record<string, (room: MoveRoom) => unknown>> = {
  'a job is killed by SIGKILL': async (room) => exit(room, await room.run('n1', { pid: 2 }), 137),
  "a job's deputy is killed": async (room) => room.deputies.kill(await room.run('n1', { pid: 2 })),
  'the host stops answering': (room) => (room.member('n1').suspect = true),
  'home unmounts a disk': (room) => room.kernel.fates.set('/media/stick', 'folder'),
  'the linger is set to 0': (room) => (room.settings = { ...room.settings, lingerMs: 0 }),
  "home's agent is restarted": (room) => room.killAgent('home'),
};

for (const [event, act] of Object.entries(ENDINGS))
  test(`the linger ends when ${event}`, async (t) => {
    const room = await lingering();
    t.is(accessOf(room), 'granted');
    await act(room);
    await room.clock.passGently(2000);
    t.is(accessOf(room), 'fenced');
  });

async function resting(): Promise<MoveRoom> {
  const room = await lingering();
  await room.clock.passGently(300_000);
  return room;
}

test('after the linger a host keeps its cache without access, until the next job or for an hour', async (t) => {
  const room = await resting();
  t.deepEqual([accessOf(room), room.kernel.resting.size], ['fenced', 1]);
  room.settings = { ...room.settings, lingerMs: 600_000 };
  await room.clock.passGently(2000);
  t.is(accessOf(room), 'fenced', 'a longer linger opens no access again');
  room.settings = { ...room.settings, lingerMs: 30_000 };
  const job = await room.run('n1', { pid: 2 });
  t.deepEqual([accessOf(room), room.kernel.resting.size], ['granted', 0]);
  await exit(room, job);
  await room.clock.passGently(3_600_000);
  t.is(room.kernel.resting.size, 1);
  await room.clock.passGently(32_000);
  t.is(room.kernel.resting.size, 0);
});

for (const [event, act] of Object.entries(ENDINGS))
  test(`a host's cache ends when ${event}`, async (t) => {
    const room = await resting();
    await act(room);
    await room.clock.passGently(2000);
    t.deepEqual([accessOf(room), room.kernel.resting.size], ['fenced', 0]);
  });

for (const status of [130, 143])
  test(`a job that ends with ${status} ends its host's access, but not the cache`, async (t) => {
    const room = await lingering();
    await exit(room, await room.run('n1', { pid: 2 }), status);
    t.deepEqual([accessOf(room), room.kernel.resting.size], ['fenced', 1]);
    await exit(room, await room.run('n1', { pid: 3 }));
    t.is(accessOf(room), 'granted', 'the next job lingers again');
  });

test('with a linger of 0, a job that a signal ends leaves no cache', async (t) => {
  const room = newRoom(0);
  await exit(room, await room.run('n1'), 130);
  t.deepEqual([accessOf(room), room.kernel.resting.size], ['fenced', 0]);
});

test('the linger ends when the deputy reports a signal after the host has reported the exit', async (t) => {
  const room = newRoom();
  const job = await room.run('n1');
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  await room.outcome(room.homeFor(room.member('n1').host).exited(ref, {}));
  t.is(accessOf(room), 'granted');
  await exit(room, job, 143);
  t.deepEqual([accessOf(room), room.kernel.resting.size], ['fenced', 1]);
});

test('a lost job is fenced although an earlier job began a linger', async (t) => {
  const room = await lingering();
  const job = await room.run('n1', { pid: 2, lostTtlMs: 6000 });
  room.cut('home', 'n1');
  while (!hasEnded(job)) await room.clock.passGently(100);
  await room.clock.passGently(100);
  t.is(accessOf(room), 'fenced');
});

test('a host that is slow to remove an ended job delays neither the next start nor the end of its access', async (t) => {
  const room = newRoom();
  const { faults } = room.member('n1').host;
  faults.push({ on: 'discard', what: 'is slow' });
  await exit(room, await room.run('n1'));
  const begun = room.clock.now();
  const next = await room.run('n1', { pid: 2 });
  t.true(room.clock.now() - begun < 1000);
  for (let i = 0; i < 30; i++) faults.push({ on: 'discard', what: 'is slow' });
  await exit(room, next);
  await room.clock.passGently(30_000);
  t.is(accessOf(room), 'fenced');
});
