// How a stale copy that its host cannot remove affects the other jobs of its user.
import test from 'ava';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import { messageOf } from '#runtime/common/base/errors.ts';
import { hasEnded } from '#runtime/jobs/job/core/job-state.ts';

const leftOver = (room: MoveRoom) => room.events.filter((event) => event.startsWith('job.left-over'));

test("an unremovable stale copy is reported once, and its user's starts on that host fail quickly", async (t) => {
  const room = new MoveRoom();
  const { host } = room.member('n1');
  const job = await room.run('n1', { pid: 1001 });
  for (let i = 0; i < 30; i++) host.faults.push({ on: 'discard', what: 'is refused' });
  room.deputies.kill(job);
  await room.clock.passGently(60_000);
  t.is(leftOver(room).length, 1, leftOver(room).join('\n'));
  const begun = room.clock.now();
  await t.throwsAsync(room.run('n1', { pid: 1002 }), { message: /must first remove a stale copy of this user's job/ });
  t.true(room.clock.now() - begun < 5000);
  t.false(room.kernel.access.has(`1000 ${host.overlay}`));
  host.faults.length = 0;
  await room.clock.passGently(600_000);
  t.deepEqual([room.copies(), [...room.kernel.access], [...room.journal]], [[], [], []]);
  t.is(room.hostName(await room.run('n1', { pid: 1003 })), 'n1');
});

test("a migration gets no file access on the target until the user's stale copy there is gone", async (t) => {
  const room = new MoveRoom();
  const { host } = room.member('n1');
  const job = await room.run('n1', { pid: 1001 });
  const other = await room.run('n2', { pid: 1002 });
  const { grant } = room.kernel;
  const granted: string[] = [];
  room.kernel.grant = (member, user) => {
    granted.push(member);
    return grant.call(room.kernel, member, user);
  };
  for (let i = 0; i < 3; i++) host.faults.push({ on: 'discard', what: 'is refused' });
  room.deputies.kill(job);
  while (!hasEnded(job)) await room.clock.passGently(50);
  const move = () => room.home.move(other, { member: host.overlay });
  const refused = t.throwsAsync(move(), { message: /must first remove a stale copy of this user's job/ });
  await room.clock.passGently(10_000);
  await refused;
  t.deepEqual(granted, []);
  await room.clock.passGently(60_000);
  const moved = move();
  await room.clock.passGently(60_000);
  t.is((await moved).to, 'n1');
});

test("a job returns to a member only when its stopped copy there is gone, which would release the new one's locks", async (t) => {
  const room = new MoveRoom();
  const [first, second] = [room.member('n1').host, room.member('n2').host];
  const job = await room.run('n1', { pid: 1001 });
  const move = async (member: string) => {
    const outcome = room.home.move(job, { member }).then(({ to }) => to, messageOf);
    await room.clock.passGently(3000);
    return await outcome;
  };
  for (let i = 0; i < 2; i++) first.faults.push({ on: 'discard', what: 'is refused' });
  t.is(await move(second.overlay), 'n2');
  t.regex(await move(first.overlay), /must first remove a stale copy/);
  await room.clock.passGently(60_000);
  t.is(await move(first.overlay), 'n1');
});
