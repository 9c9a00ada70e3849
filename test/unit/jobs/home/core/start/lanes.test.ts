// Which jobs leave a lane, which get one, and when a lane ends.
import test from 'ava';
import { addressOf } from '#runtime/jobs/job/core/job.ts';
import {
  exit,
  leaveLane,
  LINGER_MS,
  roomWithLinger,
  runPlain,
} from '../../../../../helpers/jobs/move-room/lane-steps.ts';
import type { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

/** The number of waiting lanes on the member, and of routes at home. */
function kept(room: MoveRoom, name = 'n1'): number[] {
  return [room.member(name).host.lanes.waiting().length, room.kernel.routes.size];
}

for (const where of ['home', 'n1']) {
  test(`the user's next job on ${where} starts in the lane of the previous one, with one request`, async (t) => {
    const room = roomWithLinger();
    const first = await leaveLane(room, where);
    const before = room.points.length;
    const second = await runPlain(room, where, { pid: 4001 });
    const requests = room.points
      .slice(before)
      .filter((point) => point.endsWith('is asked') && !point.startsWith('list'));
    t.deepEqual(requests, ['start is asked']);
    t.deepEqual(room.member(where).host.lanes.used, [second.id]);
    t.not(second.id, first.id);
    t.is(addressOf(second), addressOf(first));
  });

  test(`a lane on ${where} ends with the linger, or when the linger is turned off`, async (t) => {
    const room = roomWithLinger();
    await leaveLane(room, where);
    await room.clock.passGently(LINGER_MS - 1000);
    t.deepEqual(kept(room, where), [1, 1]);
    await room.clock.passGently(1500);
    t.deepEqual(kept(room, where), [0, 0]);
    await leaveLane(room, where, { pid: 4001 });
    room.settings = { ...room.settings, lingerMs: 0 };
    await room.clock.passGently(1000);
    t.deepEqual(kept(room, where), [0, 0]);
  });
}

test('another user, or a job on another host, gets neither the lane nor its address', async (t) => {
  const room = roomWithLinger();
  const first = await leaveLane(room, 'n1');
  const others = [await runPlain(room, 'n1', { pid: 4001, uid: 1001 }), await runPlain(room, 'n2', { pid: 4002 })];
  t.false(others.map(addressOf).includes(addressOf(first)));
  t.deepEqual(room.member('n1').host.lanes.used, []);
});

test('two jobs never share one lane', async (t) => {
  const room = roomWithLinger();
  await leaveLane(room, 'n1');
  const jobs = await Promise.all([4001, 4002].map((pid) => runPlain(room, 'n1', { pid })));
  t.is(new Set(jobs.flatMap((job) => [job.id, addressOf(job)])).size, 4);
  t.is(room.member('n1').host.lanes.used.length, 1);
});

test('jobs wait for the lanes of a host that is behind with its answers, but not for ever', async (t) => {
  for (const what of [undefined, 'is slow', 'fails'] as const) {
    const room = roomWithLinger();
    const { host } = room.member('n1');
    const jobs = await Promise.all([4001, 4002].map((pid) => runPlain(room, 'n1', { pid })));
    if (what) host.faults.push({ on: 'discard', what }, { on: 'discard', what });
    for (const job of jobs) room.home.ended(job.id, job.deputy.token, 0);
    await room.clock.passGently(10);
    const asked = room.clock.now();
    const next = await runPlain(room, 'n1', { pid: 4003 });
    t.is(jobs.map(addressOf).includes(addressOf(next)), what === undefined, 'only a kept lane passes its address on');
    t.deepEqual(host.lanes.used, what ? [] : [next.id]);
    t.true(room.clock.now() - asked < 2000);
  }
});

test('a job leaves no lane if it was killed, has published a port, has migrated or had no linger', async (t) => {
  const cases: Record<string, (room: MoveRoom) => Promise<unknown>> = {
    killed: async (room) => exit(room, await runPlain(room, 'n1'), 137),
    published: (room) => leaveLane(room, 'n1', { publish: [{ port: 8080 }] }),
    migrated: async (room) => {
      const job = await runPlain(room, 'n2');
      await room.outcome(room.home.move(job, { member: room.member('n1').host.overlay }));
      await exit(room, job);
    },
    'no linger': (room) => ((room.settings = { ...room.settings, lingerMs: 0 }), leaveLane(room, 'n1')),
  };
  for (const [name, run] of Object.entries(cases)) {
    const room = roomWithLinger();
    await run(room);
    t.deepEqual(kept(room), [0, 0], name);
  }
});

test("a lane ends when its host is fenced because another of the user's jobs was killed there", async (t) => {
  const room = roomWithLinger();
  const other = await runPlain(room, 'n1', { pid: 4001 });
  await leaveLane(room, 'n1');
  await exit(room, other, 137);
  t.deepEqual([...kept(room), room.kernel.access.size], [0, 0, 0]);
});

test("home's next agent removes the route of a lane, and keeps that of a job in a lane", async (t) => {
  const room = roomWithLinger();
  await leaveLane(room, 'n1');
  const job = await runPlain(room, 'n1', { pid: 4001 });
  await leaveLane(room, 'n2', { pid: 4002 });
  room.killAgent('home');
  await room.clock.passGently(1500);
  t.deepEqual([...room.kernel.routes.keys()], [addressOf(job)]);
});

test("a job starts in a new lane if the host's agent has restarted since it kept one", async (t) => {
  const room = roomWithLinger();
  await leaveLane(room, 'n1');
  const member = room.member('n1');
  room.killAgent('n1');
  // The restart is too quick for the membership protocol to notice.
  member.agent = true;
  await room.clock.passGently(1500);
  const job = await runPlain(room, 'n1', { pid: 4001 });
  t.deepEqual([room.hostName(job), job.generation, room.files.violations], ['n1', 2, []]);
});

test('a job in a lane migrates like any other, and takes the address along', async (t) => {
  const room = roomWithLinger();
  await leaveLane(room, 'n1');
  const job = await runPlain(room, 'n1', { pid: 4001 });
  await room.outcome(room.home.move(job, { member: room.member('n2').host.overlay }));
  await room.clock.passGently(2 * LINGER_MS);
  t.deepEqual([...room.kernel.routes], [[addressOf(job), job.host]]);
  t.is(room.hostName(job), 'n2');
});
