// A job that its guard holds on an older CPU, in a simulated cluster.
import test from 'ava';
import { obstacle } from '#runtime/common/model/obstacles/obstacle.ts';
import { Refusal } from '#runtime/common/model/obstacles/refusal.ts';
import { endOf } from '#runtime/jobs/job/core/job-state.ts';
import type { Hold } from '#runtime/common/model/job/guest.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

/** Any other refusal ends even a busy job after an hour. */
const BEYOND_PATIENCE_MS = 4_000_000;

/** A job on n1 has met an illegal instruction. n1 and n2 lack a feature of home. */
async function heldJob(program = {}, urgency: Hold['urgency'] = 'needed') {
  const room = new MoveRoom();
  room.member('home').cpuFlags = ['sse2', 'avx2'];
  const job = await room.run('n1', program);
  const [guest] = room.member('n1').host.guests.values();
  guest!.hold = { urgency, reason: 'instruction', file: '/home/alice/sim' };
  return { room, job, guest: guest!, places: () => room.copies().map(({ on }) => on) };
}

test('a held job comes home, and does not go to that kind of CPU again', async (t) => {
  const { room, job, guest, places } = await heldJob();
  t.deepEqual(guest.spec?.guard, { isStrict: false, watched: ['avx2'] });
  await room.clock.passGently(20_000);
  t.deepEqual(places(), ['home']);
  await t.throwsAsync(room.outcome(room.home.move(job, { member: room.member('n2').host.overlay })), {
    message: 'cantmove: on a CPU like that of n2, /home/alice/sim has met an illegal instruction',
  });
});

test('a held job waits for as long as its home has no memory for it', async (t) => {
  const { room, guest, places } = await heldJob();
  room.member('home').place = { freeBytes: 0 };
  await room.clock.passGently(BEYOND_PATIENCE_MS);
  t.deepEqual([places(), guest.hold?.reason], [['n1'], 'instruction']);
  room.member('home').place = {};
  await room.clock.passGently(20_000);
  t.deepEqual(places(), ['home']);
});

for (const [outcome, member, step, kind, status] of [
  ['waits while its home refuses the memory for it', 'home', 'reserve', 'target-memory', undefined],
  ['fails if its own host lacks the memory for its dump', 'n1', 'dump', 'source-memory', 132],
])
  test(`an idle held job ${outcome}`, async (t) => {
    const { room, job } = await heldJob();
    room.member('n1').host.starves = true;
    room.member(member).host[step] = () => Promise.reject(new Refusal([obstacle(kind, { wanted: 2, free: 1 })]));
    await room.clock.passGently(120_000);
    t.is(endOf(job)?.status, status);
  });

test('a job that cannot go on and cannot migrate is tried while it computes, and then fails with the reason', async (t) => {
  const { room, job, places } = await heldJob({ argv: ['io_uring'] });
  await room.clock.passGently(600_000);
  t.deepEqual([places(), endOf(job)], [['n1'], undefined]);
  await room.clock.passGently(3_600_000);
  t.deepEqual([places(), endOf(job)?.status], [[], 132]);
  t.regex(endOf(job)?.text ?? '', /^\/home\/alice\/sim has met an illegal .* \(cantmove: io_uring.* --not n1$/);
});

test('an idle job that cannot go on and cannot migrate fails after a minute', async (t) => {
  const { room, job } = await heldJob({ argv: ['io_uring'] });
  room.member('n1').host.starves = true;
  await room.clock.passGently(50_000);
  t.is(endOf(job), undefined);
  await room.clock.passGently(40_000);
  t.is(endOf(job)?.status, 132);
});

for (const [what, program, urgency] of [
  ['a locked job', { nomig: true }, 'needed'],
  ['a job that has crashed', {}, 'fatal'],
] as const)
  test(`${what} fails at once when it is held`, async (t) => {
    const { room, job, places } = await heldJob(program, urgency);
    await room.clock.passGently(10_000);
    t.deepEqual([places(), endOf(job)?.status], [[], 132]);
  });

test('a held job that cannot migrate goes on if it can', async (t) => {
  const { room, guest, places } = await heldJob({ argv: ['io_uring'] }, 'optional');
  await room.clock.passGently(20_000);
  t.deepEqual([places(), guest.hold], [['n1'], undefined]);
  t.regex(room.events.at(-1) ?? '', /cannot come home to run what its host lacks: cantmove: io_uring/);
});

test("after a refusal for the job's code, its host learns which CPUs to avoid, and forgets them later", async (t) => {
  const room = new MoveRoom();
  room.member('home').cpuFlags = room.member('n1').cpuFlags = ['sse2', 'abm'];
  const { host } = room.member('n1');
  host.code = [{ trait: 'lzcnt', file: '/lib/libzstd.so.1' }];
  await room.outcome(room.home.move(await room.run('home'), { member: host.overlay }));
  const [guest] = host.guests.values();
  const request = { to: room.member('n2').host.overlay, why: 'load' } as const;
  const { outcome, text } = await room.outcome(room.home.opsFor(host.overlay).giveAway(guest!.ref, request));
  t.is(outcome, 'busy');
  t.regex(text ?? '', /libzstd\.so\.1 contains LZCNT, and the CPU of n2 lacks abm/);
  t.is(guest?.spec?.traits?.avoids?.length, 1);
  await room.clock.passGently(310_000);
  t.is(guest?.spec?.traits?.avoids, undefined);
});
