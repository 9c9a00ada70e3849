// Tests the trial restore of new checkpoints, and the fallback to the previous one.
import test from 'ava';
import { endOf, hasEnded } from '#runtime/jobs/job/core/job-state.ts';
import { violations } from '../../../../helpers/jobs/move-room/aftermath.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';
import { startRequest } from '../../../../helpers/jobs/move-room/start-request.ts';

const MEMBERS = ['home', 'n1', 'n2'];

/** A job on n1 with a file lock and one good checkpoint. */
async function saved(checkpointMs = 3_600_000) {
  const room = new MoveRoom({ locks: true });
  const job = await room.run('n1', { recovery: { checkpointMs }, lostTtlMs: 15_000 });
  const take = (stops: boolean) => room.outcome(room.home.checkpoints.take(job, { stops }));
  const tokens = () => room.checkpoints.of(job.id).map(({ token }) => token);
  await take(false);
  await room.clock.passGently(2000);
  const harm = async () => [...(await violations({ room, job, locks: true, mayEnd() {} })), ...room.files.violations];
  const resume = () => {
    const request = startRequest('best', { pid: 5000 });
    return room.outcome(room.home.start({ ...request, options: { ...request.options, resumes: job.id } }));
  };
  return { room, job, take, tokens, harm, resume, good: tokens()[0] };
}

test('--stop ends the job after a trial, and keeps only the tested checkpoint', async (t) => {
  const { room, job, take, tokens, good } = await saved();
  t.like(await take(true), { stopped: true, tested: true });
  t.deepEqual([endOf(job)?.status, room.copies(), tokens().length], [75, [], 1]);
  t.not(tokens()[0], good);
});

test('the job stays frozen with its lock during a trial, and continues with its older checkpoint if that fails', async (t) => {
  const { room, job, take, tokens, harm, good } = await saved();
  room.checkpoints.spoils = true;
  const seen = new Set<string>();
  const watch = () => {
    if (room.copies().length > 1) seen.add(`${room.copies().some(({ runs }) => runs)} ${room.files.lockedBy().join()}`);
    room.clock.after(50, watch);
  };
  watch();
  await t.throwsAsync(take(true), { message: /not stopped, because the trial restore .* failed on home: CRIU cannot/ });
  t.deepEqual([...seen], [`false ${job.host} ${job.generation}`]);
  t.deepEqual([await harm(), tokens()], [[], [good]]);
});

for (const on of ['reserve', 'prepare', 'receive', 'restore'] as const)
  test(`another member does the trial if the first fails in ${on}`, async (t) => {
    const { room, take } = await saved();
    room.member('home').host.faults.push({ on, what: 'fails' });
    t.like(await take(true), { stopped: true, tested: true });
  });

test('the job is stopped untested if no member has room, and its previous checkpoint stays', async (t) => {
  const { room, job, take, tokens, good } = await saved();
  for (const name of ['home', 'n1']) room.member(name).place = { freeBytes: 0 };
  room.member('n2').host.faults.push({ on: 'reserve', what: 'is refused' });
  const report = await take(true);
  t.like(report, { stopped: true, tested: false });
  t.regex(report.untestedBecause ?? '', /not enough memory on home.*n2: reserve is refused/);
  t.regex(room.deputies.told.get(job.id)?.text ?? '', /continues it from an untested checkpoint/);
  t.is(tokens()[1], good);
});

test('any number of unusable periodic checkpoints leaves the last good one, from which a lost job resumes', async (t) => {
  const { room, job, tokens, good } = await saved(20_000);
  room.checkpoints.spoils = true;
  await room.clock.passGently(110_000);
  t.true(room.checkpoints.images.size > 4);
  t.is(tokens()[1], good);
  t.regex(room.home.checkpoints.list(1000)[0]?.problem ?? '', /trial restore .* failed/);
  t.is(room.events.filter((event) => event.startsWith('job.unsaved')).length, 1);
  const [oldest] = await room.home.checkpoints.progress(job.id, job.deputy.token, []);
  t.is(oldest, room.checkpoints.of(job.id)[1]?.generation, 'the deputy must keep the input since the good one');
  room.powerOff('n1');
  await room.clock.passGently(40_000);
  t.regex(room.events.join('\n'), /job.resumed: .* ago, because the newest one is unusable \(home: CRIU cannot/);
  t.deepEqual([room.copies().filter(({ runs }) => runs).length, room.files.violations], [1, []]);
});

test('a resume falls back from an untested checkpoint, which is then removed', async (t) => {
  const { room, job, take, tokens, resume, good } = await saved();
  room.checkpoints.spoils = true;
  for (const name of MEMBERS) room.member(name).place = { freeBytes: 0 };
  await take(false);
  await room.outcome(room.home.deputyGone(job));
  await t.throwsAsync(resume(), { message: /not enough memory/ });
  t.is(tokens().length, 2);
  for (const name of MEMBERS) room.member(name).place = {};
  await resume();
  t.deepEqual(tokens(), [good]);
});

test('both checkpoints stay if neither can be resumed', async (t) => {
  const { room, job, take, tokens, resume } = await saved();
  for (const name of MEMBERS) room.member(name).place = { freeBytes: 0 };
  await take(false);
  for (const name of MEMBERS) room.member(name).place = {};
  await room.outcome(room.home.deputyGone(job));
  for (const name of MEMBERS)
    room.member(name).host.faults.push({ on: 'restore', what: 'fails' }, { on: 'restore', what: 'fails' });
  await t.throwsAsync(resume(), { message: /the checkpoint before it failed too/ });
  t.is(tokens().length, 2);
});

test('a failed restore of a tested checkpoint does not send the job back, and a later resume works', async (t) => {
  const { room, job, take, tokens, resume } = await saved();
  await take(false);
  const both = tokens();
  await room.outcome(room.home.deputyGone(job));
  for (const name of MEMBERS) room.member(name).host.faults.push({ on: 'restore', what: 'fails' });
  await t.throwsAsync(resume(), { message: /could not be resumed/ });
  await resume();
  t.deepEqual(tokens(), both);
});

test('a failed restore does not send a job back behind its untested stop', async (t) => {
  const { room, job, take, tokens, resume } = await saved();
  for (const name of MEMBERS) room.member(name).place = { freeBytes: 0 };
  await take(true);
  await room.outcome(room.home.checkpoints.progress(job.id, job.deputy.token, [0, 0, 0]));
  for (const name of MEMBERS) room.member(name).place = {};
  for (const name of MEMBERS) room.member(name).host.faults.push({ on: 'restore', what: 'fails' });
  await t.throwsAsync(resume(), { message: /could not be resumed/ });
  t.is(tokens().length, 2);
});

for (const target of ['home', 'n2'])
  test(`a job runs and migrates to ${target} while home tests its periodic checkpoint`, async (t) => {
    const { room, job, harm } = await saved();
    room.member('home').host.faults.push({ on: 'restore', what: 'is slow' });
    const taken = room.home.checkpoints.take(job, { stops: false });
    await room.clock.passGently(10_000);
    await room.outcome(room.home.move(job, { member: room.member(target).host.overlay }));
    t.is(room.copies().length, 2);
    t.like(await room.outcome(taken), { tested: true });
    t.deepEqual([await harm(), hasEnded(job)], [[], false]);
  });
