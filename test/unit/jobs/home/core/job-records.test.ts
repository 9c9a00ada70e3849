// The record of each ended job, in a simulated cluster.
import test from 'ava';
import { BalancedRoom } from '../../../../helpers/policy/balanced-room.ts';
import { exit, guestOf, killForMemory, MB, use } from '../../../../helpers/jobs/move-room/job-usage.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const PID = 4711;

test("a job that ends before its host's first report has a record with its deputy's figures", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { argv: ['make', 'all'] });
  await exit(room, job, 7, { cpuMs: 30, residentBytes: 100 * MB });
  const outcome = { hosts: ['n1'], cpuMs: 30, peakBytes: 100 * MB, status: 7, cause: 'exit' };
  t.like(room.records.get(PID), { ...outcome, job: job.id, argv: ['make', 'all'] });
  t.like(room.home.view(job), outcome);
});

test('the record covers all hosts, with the CPU time after the last report and an agent restart', async (t) => {
  const room = new MoveRoom();
  const first = await room.run('n1');
  use(room, first, { cpuMs: 4000, ownBytes: 300 * MB });
  await room.clock.passGently(5000);
  use(room, first, { cpuMs: 4000 });
  room.killAgent('home');
  await room.clock.passGently(5000);
  const job = room.home.jobs()[0]!;
  const moving = room.home.move(job, { member: room.member('n2').host.overlay });
  use(room, job, { cpuMs: 4500 });
  await room.outcome(moving);
  await exit(room, job, 0, { cpuMs: 1000, residentBytes: 20 * MB });
  const record = room.records.get(PID)!;
  t.like(record, { hosts: ['n1', 'n2'], cpuMs: 5500, peakBytes: 300 * MB });
  t.true(record.elapsedMs >= 10_000);
});

test('a spike between two reports counts, and a mapped file does not', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  use(room, job, { ownBytes: 5 * MB, residentBytes: 1005 * MB, mappedBytes: 1000 * MB });
  await room.clock.passGently(3000);
  await exit(room, job, 0, { cpuMs: 0, residentBytes: 1100 * MB });
  t.is(room.records.get(PID)?.peakBytes, 100 * MB);
});

test('a file that was mapped earlier does not hide a later spike', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  for (const mappedBytes of [150 * MB, 0]) {
    use(room, job, { ownBytes: 3 * MB, residentBytes: 153 * MB, mappedBytes });
    await room.clock.passGently(3000);
  }
  await exit(room, job, 0, { cpuMs: 0, residentBytes: 200 * MB });
  t.is(room.records.get(PID)?.peakBytes, 200 * MB);
});

for (const host of ['home', 'n1'])
  test(`a job that the kernel kills for memory on ${host} ends with 137, the host and the peak`, async (t) => {
    const room = new MoveRoom();
    const job = await room.run(host);
    await killForMemory(room, job, 200 * MB);
    const text = `its memory was used up on ${host}`;
    t.like(room.records.get(PID), { status: 137, cause: 'memory', peakBytes: 200 * MB, hosts: [host], text });
    t.like(room.deputies.told.get(job.id), { status: 137, text });
  });

test('a kill for memory that home learns of after the status 0 is no success', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  guestOf(room, job).killedAtBytes = 200 * MB;
  await exit(room, job, 0);
  const end = { status: 137, cause: 'memory', text: 'its memory was used up on n1' };
  t.like(room.records.get(PID), end);
  t.like(room.home.view(job), end);
});

test('a killed, a lost and a refused job each have their cause', async (t) => {
  const room = new MoveRoom();
  await exit(room, await room.run('n1', { pid: 1 }), 143);
  await room.run('n2', { pid: 2, lostTtlMs: 10_000 });
  room.powerOff('n2');
  await room.clock.passGently(30_000);
  await t.throwsAsync(room.run('n2', { pid: 3 }));
  t.like(
    [1, 2, 3].map((pid) => room.records.get(pid)),
    [
      { status: 143, cause: 'signal' },
      { status: 125, cause: 'lost', hosts: ['n2'] },
      { status: 125, cause: 'unstarted' },
    ],
  );
});

test('a job that is started again after the loss of its host has one record', async (t) => {
  const room = new MoveRoom();
  room.member('home').place = room.member('n2').place = { runnable: 5 };
  const first = await room.run('best', { lostTtlMs: 10_000, recovery: { retries: 1 } });
  use(room, first, { cpuMs: 2000 });
  await room.clock.passGently(3000);
  room.powerOff('n1');
  await room.clock.passGently(30_000);
  t.is(room.records.size, 0);
  const job = room.home.jobs()[0]!;
  const host = room.hostName(job);
  await exit(room, job);
  t.like(room.records.get(PID), { hosts: ['n1', host], status: 0, cause: 'exit' });
  t.true(room.records.get(PID)!.cpuMs > 2000);
});

test('the time in the queue is recorded, also of a job that is withdrawn from it', async (t) => {
  const { room } = new BalancedRoom();
  await room.clock.passGently(5000);
  const first = await room.run('best', { pid: 1 });
  const withdrawal = new AbortController();
  const second = room.ask('best', { pid: 2 });
  room.ask('best', { pid: 3, withdrawn: withdrawal.signal }).catch(() => {});
  await room.clock.passGently(8000);
  withdrawal.abort(new Error('the caller disconnected'));
  await exit(room, first);
  await room.outcome(second);
  await exit(room, room.home.byPid(2)!);
  t.like(room.records.get(3), { job: '', status: null, cause: 'unstarted', queuedMs: 8000 });
  const { queuedMs, elapsedMs } = room.records.get(2)!;
  t.true(queuedMs >= 8000 && elapsedMs < 8000);
});

test('the next agent repeats a record that a killed one may not have written', async (t) => {
  const room = new MoveRoom();
  await exit(room, await room.run('n1'), 3);
  const record = room.records.get(PID);
  room.records.clear();
  room.killAgent('home');
  await room.clock.passGently(3000);
  t.deepEqual(room.records.get(PID), record);
});
