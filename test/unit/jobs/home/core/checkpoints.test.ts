// Tests when a home takes, resumes, keeps and removes checkpoints, and when it starts a lost job again.
import test from 'ava';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';
import { type Program, startRequest } from '../../../../helpers/jobs/move-room/start-request.ts';
import { endOf, hasEnded } from '#runtime/jobs/job/core/job-state.ts';

const EVERY_20_S = { recovery: { checkpointMs: 20_000 }, lostTtlMs: 15_000 } as const;

async function running(program: Program = EVERY_20_S, ms = 30_000) {
  const room = new MoveRoom();
  const job = await room.run('n1', program);
  await room.clock.passGently(ms);
  const now = () => room.home.jobs().find((job) => !hasEnded(job)) as Job;
  return { room, job, now, told: () => room.deputies.told.get(job.id) };
}

function resume(room: MoveRoom, id: string, pid: number) {
  const request = startRequest('best', { pid });
  return room.outcome(room.home.start({ ...request, options: { ...request.options, resumes: id } }));
}

test('a job is saved at its interval, and resumes from the newest checkpoint when its host loses power', async (t) => {
  const { room, job, now } = await running(EVERY_20_S, 75_000);
  t.is(room.points.filter((point) => point === 'the commit of the checkpoint has finished').length, 3);
  t.is(room.home.view(job).state, 'running');
  room.powerOff('n1');
  await room.clock.passGently(30_000);
  t.deepEqual([room.hostName(now()), room.files.violations], ['home', []]);
  t.regex(room.events.join('\n'), /job.resumed: job 4711 resumed on home from a checkpoint of \d+ s ago: its host n1/);
});

test('a job that waits for a host is not lost because home has not asked itself for a while', async (t) => {
  const { room } = await running();
  await room.run('n1', { pid: 4712, lostTtlMs: 60_000 });
  room.cut('home', 'n1');
  await room.clock.passGently(90_000);
  t.regex(room.events.join('\n'), /job.resumed: job 4711 resumed on .*: its host n1 has been silent/);
});

test('a job that was sent to a node returns to it after a reboot', async (t) => {
  const { room, now } = await running({ ...EVERY_20_S, lostTtlMs: 120_000 });
  room.powerOff('n1');
  room.powerOn('n1');
  await room.clock.passGently(20_000);
  t.is(now().host, room.member('n1').host.overlay);
});

test("a job is resumed although its silent host keeps the user's access for another job", async (t) => {
  const { room, job } = await running();
  await room.run('n1', { pid: 4712, lostTtlMs: 300_000 });
  room.cut('home', 'n1');
  await room.clock.passGently(120_000);
  t.deepEqual(
    room.copies().map(({ on }) => on),
    ['home', 'n1', 'n1'],
  );
  room.cut('home', 'n1', false);
  await room.clock.passGently(200_000);
  t.like(
    room.home.jobs().find(({ id }) => id === job.id),
    { state: { name: 'running' }, host: room.homeAddress },
  );
  t.deepEqual(room.files.violations, []);
});

test('a job without a checkpoint is started again only as often as --retries allows', async (t) => {
  const room = new MoveRoom();
  room.files.mayRestart = true;
  room.member('home').place = { runnable: 9 };
  const { id } = await room.run('best', { recovery: { retries: 1, checkpointMs: 3_600_000 }, lostTtlMs: 15_000 });
  for (const expected of [undefined, 125]) {
    room.powerOff(room.hostName(room.home.jobs()[0] as Job));
    await room.clock.passGently(40_000);
    t.is(room.deputies.told.get(id)?.status, expected);
  }
  t.is(room.events.filter((event) => event.startsWith('job.restarted')).length, 1);
});

test('a job whose restore keeps failing ends with the reason, and keeps its checkpoint', async (t) => {
  const { room, job, told } = await running();
  room.member('home').host.faults.push(...Array.from({ length: 3 }, () => ({ on: 'restore', what: 'fails' }) as const));
  room.powerOff('n1');
  await room.clock.passGently(60_000);
  t.regex(
    told()?.text ?? '',
    /silent for \d+ s, and the job could not be resumed: home: restore fails; its checkpoint/,
  );
  t.deepEqual([room.copies(), [...room.checkpoints.stored.keys()]], [[], [job.id]]);
});

test('a checkpoint is resumed only once its job has ended, and by one job at a time', async (t) => {
  const { room, job, told } = await running();
  await t.throwsAsync(resume(room, job.id, 5000), { message: /it still runs as job 4711/ });
  await t.throwsAsync(room.home.checkpoints.remove(1000, job.id), { message: /still runs/ });
  await room.outcome(room.home.checkpoints.take(job, { stops: true }));
  t.deepEqual([told()?.status, room.copies()], [75, []]);
  const answers = await Promise.allSettled([resume(room, job.id, 5000), resume(room, job.id, 5001)]);
  t.deepEqual(
    answers.map(({ status }) => status),
    ['fulfilled', 'rejected'],
  );
  t.is(room.copies().length, 1);
});

test('the deputy of a resume keeps signals for the program only between the restore and its continuing', async (t) => {
  const { room, job } = await running();
  await room.outcome(room.home.checkpoints.take(job, { stops: true }));
  const request = startRequest('best', { pid: 5000 });
  const seen: boolean[][] = [];
  const onStart = () => void seen.push(room.copies().map(({ runs }) => runs));
  await room.outcome(room.home.start({ ...request, options: { ...request.options, resumes: job.id }, onStart }));
  t.deepEqual(seen, [[false]]);
});

test('a checkpoint is resumed only once the copy of its ended job is fenced', async (t) => {
  const { room, job } = await running();
  await room.run('n1', { pid: 4712 });
  room.cut('home', 'n1');
  void room.home.deputyGone(job);
  await resume(room, job.id, 5000);
  t.false(room.kernel.mayWrite(room.member('n1').host.overlay, 1000, job.id));
});

test('a resume waits for a host that answers to remove the previous job', async (t) => {
  const { room, job } = await running();
  await room.run('n1', { pid: 4712 });
  void room.home.deputyGone(job);
  await resume(room, job.id, 5000);
  t.is(room.copies().length, 2);
});

test('a checkpoint outlives a reboot of its home', async (t) => {
  const { room, job } = await running();
  room.rebootHome();
  await room.clock.passGently(30_000);
  await resume(room, job.id, 5000);
  await room.clock.passGently(5000);
  t.deepEqual(
    room.copies().map(({ runs }) => runs),
    [true],
  );
});

test('only its owner and root see or remove a checkpoint, and only its owner may resume it', async (t) => {
  const { room, job } = await running();
  const { checkpoints } = room.home;
  t.deepEqual(
    [1000, 1001, 0].map((uid) => checkpoints.list(uid).length),
    [1, 0, 1],
  );
  await t.throwsAsync(checkpoints.remove(1001, job.id), { code: 'PLUMP_DENIED' });
  for (const uid of [0, 1001]) t.throws(() => checkpoints.find(uid, job.id), { code: 'PLUMP_DENIED' });
});

test('success removes the checkpoint, and any other status keeps it and says so', async (t) => {
  for (const status of [0, 1, 143]) {
    const { room, job } = await running();
    const advice = room.home.ended(job.id, job.deputy.token, status);
    await room.clock.passGently(1000);
    t.deepEqual([room.checkpoints.stored.size, advice !== undefined], status === 0 ? [0, false] : [1, true]);
  }
});

test('a job that cannot be saved runs on, and the list and one event say why', async (t) => {
  const { room, job } = await running({ ...EVERY_20_S, argv: ['io_uring'] }, 90_000);
  t.is(endOf(job), undefined);
  t.regex(room.home.checkpoints.list(1000)[0]?.problem ?? '', /cannot have checkpoints: io_uring/);
  t.is(room.events.filter((event) => event.startsWith('job.unsaved')).length, 1);
  t.regex(room.deputies.warnings.join('\n'), /^the job got no new checkpoint: .*$/);
});

test('--checkpoint is refused for a job that can never leave home', async (t) => {
  const room = new MoveRoom();
  await t.throwsAsync(room.run('home', { ...EVERY_20_S, uid: 0 }), { message: /root's programs stay at home/ });
});
