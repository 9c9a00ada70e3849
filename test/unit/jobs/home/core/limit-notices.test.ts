// What a user learns when a job's host cannot enforce --mem, in a simulated cluster.
import test from 'ava';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const NOTICE = '--mem is not enforced on n1, which lacks the cgroup v2 memory controller';
const LIMITED = { limits: { memoryBytes: 50 * 2 ** 20 } };

/** n1 has no memory controller. */
function mixed(): MoveRoom {
  const room = new MoveRoom();
  const { host } = room.member('n1');
  const [start, list] = [host.start.bind(host), host.list.bind(host)];
  const lack = { unenforced: ['memory'] } as const;
  host.start = async (ref, spec) => ({ ...(await start(ref, spec)), ...lack });
  host.list = async () => (await list()).map((view) => ({ ...view, ...lack }));
  room.member('n1').place = lack;
  return room;
}

const exit = (room: MoveRoom, job: Job) => room.home.ended(job.id, job.deputy.token, 0);

test('a job that starts on such a host says so once, at its start', async (t) => {
  const room = mixed();
  const job = await room.run('n1', LIMITED);
  t.deepEqual(room.home.startNotices(job), [NOTICE]);
  await room.clock.passGently(5000);
  t.is(exit(room, job), undefined);
});

test('a job that has migrated through such a host says so at its end', async (t) => {
  const room = mixed();
  const job = await room.run('n2', LIMITED);
  t.deepEqual(room.home.startNotices(job), []);
  await room.outcome(room.home.move(job, { member: room.member('n1').host.overlay }));
  await room.clock.passGently(5000);
  await room.outcome(room.home.move(job, 'home'));
  t.is(exit(room, job), NOTICE);
});

test('a job with --mem prefers a busier member that enforces it', async (t) => {
  const room = mixed();
  room.member('n2').place = { runnable: 9 };
  const targetOf = async (job: Job) => (await room.outcome(room.home.move(job, 'best'))).to;
  t.is(await targetOf(await room.run('home', LIMITED)), 'n2');
  t.is(await targetOf(await room.run('home', { pid: 2 })), 'n1');
});
