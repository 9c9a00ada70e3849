// Masks, locks and hints of jobs in a simulated cluster, at the start and when they change later.
import test from 'ava';
import { maskOf } from '#runtime/jobs/home/core/job-mask.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

/** The node number that test/helpers/network/member-room.ts assigns. */
const numberOf = (room: MoveRoom, name: string) =>
  [...room.members.values()].findIndex(({ host }) => host.name === name) + 1;

const only = (room: MoveRoom, ...names: string[]) =>
  maskOf(
    names.map((name) => numberOf(room, name)),
    undefined,
  );
const not = (room: MoveRoom, ...names: string[]) =>
  maskOf(
    undefined,
    names.map((name) => numberOf(room, name)),
  );
/** The traits that the host has stored for its first guest. */
const traitsOn = (room: MoveRoom, name: string) => [...room.member(name).host.guests.values()][0]?.spec?.traits;

test('a job starts only on a member that its mask allows, and is refused if there is none', async (t) => {
  const room = new MoveRoom();
  t.is(room.hostName(await room.run('best', { pid: 1, mask: only(room, 'n2') })), 'n2');
  t.is(room.hostName(await room.run('best', { pid: 2, mask: not(room, 'home', 'n1') })), 'n2');
  t.is(room.hostName(await room.run('home', { pid: 3, mask: only(room, 'n2') })), 'home', '--home overrides the mask');
  room.powerOff('n2');
  await room.clock.passGently(60_000);
  await t.throwsAsync(room.run('best', { pid: 4, mask: only(room, 'n2') }), { code: 'PLUMP_REFUSED' });
});

test('migrate obeys the mask and names it, but a job may always return home', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('best', { mask: only(room, 'n1') });
  const n2 = { member: room.member('n2').host.overlay };
  const text = 'its mask (--only n1) keeps it from n2';
  const message = `cantmove: ${text}`;
  await t.throwsAsync(room.outcome(room.home.move(job, n2)), { code: 'PLUMP_REFUSED', message });
  t.deepEqual((await room.outcome(room.home.why(job))).members, [
    { name: 'home', reasons: [], obstacles: [] },
    { name: 'n2', reasons: [message], obstacles: [{ kind: 'mask', text }] },
  ]);
  await room.outcome(room.home.move(job, 'home'));
  t.is(room.hostName(job), 'home');
});

test('a running job can be locked, masked and unlocked, and its host is informed', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  const n2 = { member: room.member('n2').host.overlay };
  Object.assign(job.options, { where: 'best' });
  await room.outcome(room.home.steer(job, { locked: true, hints: ['cpujob'] }));
  await room.clock.passGently(3000);
  t.like(traitsOn(room, 'n1'), { locked: true, hints: ['cpujob'] });
  await t.throwsAsync(room.outcome(room.home.move(job, n2)), { message: /^cantmove: locked/ });
  t.like(room.home.view(job), { locked: true });
  await room.outcome(room.home.steer(job, { locked: false, mask: not(room, 'n2') }));
  await room.clock.passGently(3000);
  t.like(traitsOn(room, 'n1'), { locked: false, mask: not(room, 'n2') });
  t.like(room.home.view(job), { locked: undefined, not: ['n2'] });
  const refused = { code: 'PLUMP_USAGE', message: '--only nobody leaves no member that the job may be on' };
  await t.throwsAsync(room.outcome(room.home.steer(job, { mask: maskOf([], undefined) })), refused);
  await room.outcome(room.home.steer(job, { mask: maskOf(undefined, undefined) }));
  await room.outcome(room.home.move(job, n2));
  t.is(room.hostName(job), 'n2');
});

test('a policy change reaches an unreachable host later and survives an agent restart', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  room.cut('home', 'n1');
  await room.outcome(room.home.steer(job, { locked: true }));
  await room.clock.passGently(20_000);
  t.like(traitsOn(room, 'n1'), { locked: false });
  room.cut('home', 'n1', false);
  await room.clock.passGently(20_000);
  t.like(traitsOn(room, 'n1'), { locked: true });
  room.killAgent('home');
  await room.clock.passGently(5000);
  const [recovered] = room.home.jobs();
  t.like(recovered && room.home.view(recovered), { locked: true });
});

test('a job that was started to stay at home cannot be unlocked', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('home', { nomig: true });
  await t.throwsAsync(room.outcome(room.home.steer(job, { locked: false })), { code: 'PLUMP_REFUSED' });
  await room.outcome(room.home.steer(job, { locked: true }));
});
