// Where home moves a job that has outgrown its host, and what the user learns if it cannot.
import test from 'ava';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

const MB = 2 ** 20;

async function jobOnN1(room: MoveRoom): Promise<Job> {
  const job = await room.run('n1');
  Object.assign(job.options, { where: 'best' });
  return job;
}

function refOf(room: MoveRoom, { id, generation }: Job) {
  return { home: room.homeAddress, id, generation };
}

function findRoom(room: MoveRoom, job: Job, mb: number): Promise<void> {
  return room.outcome(room.homeFor(room.member('n1').host).findRoom(refOf(room, job), mb * MB));
}

test('a job goes to the member with the most free memory, however busy that is', async (t) => {
  const room = new MoveRoom({ hosts: ['n1', 'n2', 'n3'] });
  const job = await jobOnN1(room);
  room.member('n3').place = { freeBytes: 4096 * MB, runnable: 8 };
  await findRoom(room, job, 100);
  t.true(room.events.includes('job.moved: job 4711 moved from n1 to n3 for memory'), room.events.join('\n'));
});

test('a job goes to a home that takes no guests', async (t) => {
  const room = new MoveRoom();
  const job = await jobOnN1(room);
  room.member('home').place = { freeBytes: 4096 * MB, closed: 'takes no guests' };
  await findRoom(room, job, 1000);
  t.is(room.hostName(job), 'home');
});

test('a job goes to the next member if the best one has failed', async (t) => {
  const room = new MoveRoom();
  const job = await jobOnN1(room);
  room.member('n2').place = { freeBytes: 4096 * MB };
  room.member('n2').leaving = true;
  await findRoom(room, job, 100);
  t.is(room.hostName(job), 'home');
});

test('a job that fits nowhere stays, and the message of its end says why', async (t) => {
  const room = new MoveRoom();
  const job = await jobOnN1(room);
  await t.throwsAsync(findRoom(room, job, 600), { message: /^not enough memory on home: 1200 MB are wanted/ });
  const exit = { text: 'its memory was used up' };
  await room.outcome(room.homeFor(room.member('n1').host).exited(refOf(room, job), exit));
  t.regex(room.deputies.told.get(job.id)?.text ?? '', /used up on n1; it could not move: not enough memory on home/);
});

test('a job that was started with --on stays, with one event however often its host asks', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  for (let i = 0; i < 2; i++) await t.throwsAsync(findRoom(room, job, 100), { code: 'PLUMP_REFUSED' });
  t.deepEqual(
    room.events.filter((event) => event.startsWith('job.stays')),
    ['job.stays: job 4711 outgrows n1 and cannot move: it was started for other members (--on)'],
  );
});
