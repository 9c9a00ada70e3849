// A home in a simulated cluster whose hosts fall silent, answer too late or return.
import test, { type ExecutionContext } from 'ava';
import { exit, leaveLane, roomWithLinger, runPlain } from '../../../../../helpers/jobs/move-room/lane-steps.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import { endOf, hasEnded } from '#runtime/jobs/job/core/job-state.ts';

test('a job on a silent host is lost and can be forgotten, and its copy is killed when the host returns', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { lostTtlMs: 3_600_000 });
  await t.throwsAsync(room.home.forget(job), { code: 'PLUMP_REFUSED', message: /answers/ });
  room.cut('home', 'n1');
  await room.clock.passGently(15_000);
  t.is(room.home.view(job).state, 'lost');
  await room.outcome(room.home.forget(job));
  t.false(room.kernel.access.has(`1000 ${room.member('n1').host.overlay}`));
  room.cut('home', 'n1', false);
  await room.clock.passGently(15_000);
  t.deepEqual(room.copies(), []);
  t.deepEqual([...room.kernel.access], []);
  t.deepEqual(room.files.violations, []);
});

test("a lost job is fenced, and its user's other job on that host goes on", async (t) => {
  const room = new MoveRoom();
  const short = await room.run('n1', { pid: 5001, lostTtlMs: 60_000 });
  const long = await room.run('n1', { pid: 5002, lostTtlMs: 3_600_000 });
  room.cut('home', 'n1');
  await room.clock.passGently(100_000);
  t.is(endOf(short)?.status, 125);
  t.is(endOf(long), undefined);
  const mayWrite = ({ id }) => room.kernel.mayWrite(room.member('n1').host.overlay, 1000, id);
  t.deepEqual([mayWrite(short), mayWrite(long)], [false, true]);
  room.cut('home', 'n1', false);
  await room.clock.passGently(20_000);
  t.deepEqual(room.copies(), [{ on: 'n1', runs: true, state: 'running' }]);
  t.is(room.kernel.access.get(`1000 ${room.member('n1').host.overlay}`), 'granted');
  const written = room.files.written(long.id).length;
  await room.clock.passGently(10_000);
  t.true(room.files.written(long.id).length > written);
  t.deepEqual(room.files.violations, []);
});

test('a host that answers too late keeps its jobs until it stops answering', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { lostTtlMs: 60_000 });
  room.member('n1').lateMs = 30_000;
  await room.clock.passGently(600_000);
  t.deepEqual([room.home.view(job).state, endOf(job)], ['lost', undefined]);
  room.member('n1').lateMs = undefined;
  await room.clock.passGently(10_000);
  t.is(room.home.view(job).state, 'running');
  room.member('n1').lateMs = 30_000;
  await room.clock.passGently(100_000);
  room.powerOff('n1');
  await room.clock.passGently(65_000);
  t.is(endOf(job)?.status, 125);
  t.regex(endOf(job)?.text ?? '', /^its host n1 has been silent for 6\d s$/);
  t.deepEqual(room.files.violations, []);
});

test('a job stays fenced on a host that answers too late to kill it', async (t) => {
  const room = new MoveRoom();
  const forgotten = await room.run('n1', { pid: 5001 });
  await room.run('n1', { pid: 5002 });
  room.member('n1').lateMs = 8000;
  await room.clock.passGently(30_000);
  await room.outcome(room.home.forget(forgotten));
  for (let second = 0; second < 60; second++) {
    t.false(room.kernel.mayWrite(room.member('n1').host.overlay, 1000, forgotten.id));
    await room.clock.passGently(1000);
  }
  t.deepEqual(room.files.violations, []);
});

test('a host that returns after its job was lost has its copy removed', async (t) => {
  const room = new MoveRoom();
  await room.run('n1', { lostTtlMs: 60_000 });
  const member = room.member('n1');
  member.agent = false;
  await room.clock.passGently(17 * 60_000);
  t.true(room.home.jobs().every(hasEnded));
  t.deepEqual([...room.kernel.access.values()], []);
  member.agent = true;
  await room.clock.passGently(60_000);
  t.deepEqual(room.copies(), []);
  t.deepEqual([...room.kernel.access.values()], []);
});

/** The start takes so long that home checks the host many times before it is answered. */
async function expectSlowStartInLane(t: ExecutionContext, room: MoveRoom, where: string): Promise<void> {
  const { host } = room.member(where);
  host.faults.push({ on: 'start', what: 'is slow' });
  const job = await runPlain(room, where, { pid: 4002, lostTtlMs: 1000 });
  t.deepEqual([host.lanes.used, room.home.view(job).state], [[job.id], 'running']);
}

for (const where of ['home', 'n1'])
  test(`the time in which ${where} had no job does not count as silence`, async (t) => {
    const room = roomWithLinger(60_000);
    await leaveLane(room, where);
    await room.clock.passGently(20_000);
    await expectSlowStartInLane(t, room, where);
  });

test("a slow restore does not count as its target's silence", async (t) => {
  const room = roomWithLinger(60_000);
  await leaveLane(room, 'n1');
  const job = await room.run('n2', { pid: 5000 });
  const { host } = room.member('n1');
  host.faults.push({ on: 'restore', what: 'is slow' });
  room.home.move(job, { member: host.overlay }).catch(() => {});
  await room.clock.passGently(12_000);
  t.is(job.state.name, 'migrating');
  await expectSlowStartInLane(t, room, 'n1');
});

test("a late answer after a host's last job does not begin a silence", async (t) => {
  const room = roomWithLinger(60_000);
  const job = await runPlain(room, 'n1');
  room.member('n1').lateMs = 20_000;
  await room.clock.passGently(8500);
  room.member('n1').lateMs = undefined;
  await room.clock.passGently(8500);
  await exit(room, job);
  await room.clock.passGently(25_000);
  await expectSlowStartInLane(t, room, 'n1');
});

test('a lost-ttl below the interval of the polls ends a job only when its host stops answering', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { lostTtlMs: 1000 });
  await room.clock.passGently(20_000);
  t.is(endOf(job), undefined);
  room.cut('home', 'n1');
  await room.clock.passGently(5000);
  t.is(endOf(job)?.status, 125);
});

for (const [host, lateMs] of [
  ['has not answered the last poll yet', 3000],
  ['answers too late', 30_000],
] as const)
  test(`a stall of home is not the silence of a host that ${host}`, async (t) => {
    const room = new MoveRoom();
    const job = await room.run('n1', { lostTtlMs: 60_000 });
    room.member('n1').lateMs = lateMs;
    await room.clock.passGently(2 * lateMs);
    room.clock.stall(100_000);
    await room.clock.passGently(100_000);
    t.is(endOf(job), undefined);
    room.powerOff('n1');
    await room.clock.passGently(65_000);
    t.is(endOf(job)?.status, 125);
  });

test('a member that missed a poll before it went away is not silent when it returns', async (t) => {
  const room = new MoveRoom();
  const member = room.member('n1');
  room.cut('home', 'n1');
  await room.run('n2', { pid: 5000 });
  await room.clock.passGently(3000);
  member.suspect = true;
  await room.clock.passGently(60_000);
  room.cut('home', 'n1', false);
  member.suspect = false;
  room.ask('n1', { pid: 5001 }).catch(() => {});
  const states = new Set<string>();
  for (let step = 0; step < 100; step++) {
    await room.clock.passGently(5);
    for (const job of room.home.jobs()) if (job.deputy.pid === 5001) states.add(room.home.view(job).state);
  }
  t.deepEqual([states.has('lost'), states.has('running')], [false, true]);
});

test("a dead host's silence before a stall of home still counts", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { lostTtlMs: 60_000 });
  room.powerOff('n1');
  await room.clock.passGently(40_000);
  room.clock.stall(100_000);
  await room.clock.passGently(15_000);
  t.is(endOf(job), undefined);
  await room.clock.passGently(10_000);
  t.is(endOf(job)?.status, 125);
});
