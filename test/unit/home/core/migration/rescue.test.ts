// A job that its guard holds on an older CPU, in a simulated cluster.
import test from 'ava';
import { MoveRoom } from '../../../../helpers/move-room/move-room.ts';

/** A job on n1 has met an illegal instruction. n1 and n2 lack a feature of home. */
async function heldJob(program = {}) {
  const room = new MoveRoom();
  room.member('home').cpuFlags = ['sse2', 'avx2'];
  const job = await room.run('n1', program);
  const [guest] = room.member('n1').host.guests.values();
  guest!.hold = { reason: 'instruction', file: '/home/alice/sim' };
  return { room, job, guest: guest!, places: () => room.copies().map(({ on }) => on) };
}

test('a held job comes home, and does not go to that kind of CPU again', async (t) => {
  const { room, job, guest, places } = await heldJob();
  t.deepEqual(guest.spec?.guard, { isStrict: false, watched: [] });
  await room.clock.passGently(20_000);
  t.deepEqual(places(), ['home']);
  await t.throwsAsync(room.outcome(room.home.move(job, { member: room.member('n2').host.overlay })), {
    message: 'cantmove: on a CPU like that of n2, /home/alice/sim has met an illegal instruction',
  });
});

test('a held job waits for as long as its home has no memory for it', async (t) => {
  const { room, guest, places } = await heldJob();
  room.member('home').place = { freeBytes: 0 };
  await room.clock.passGently(120_000);
  t.deepEqual([places(), guest.hold?.reason], [['n1'], 'instruction']);
  room.member('home').place = {};
  await room.clock.passGently(20_000);
  t.deepEqual(places(), ['home']);
});

test('a held job that cannot migrate gets its illegal instruction', async (t) => {
  const { room, guest, places } = await heldJob({ argv: ['io_uring'] });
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
