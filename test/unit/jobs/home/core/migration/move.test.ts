// Migrations without faults in a simulated cluster, and the CPU and mount conditions that prevent one.
import test from 'ava';
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

for (const [from, to] of [
  ['home', 'n1'],
  ['n1', 'n2'],
  ['n1', 'home'],
] as const)
  for (const locks of [false, true])
    test(`a job migrates ${from} → ${to}${locks ? ' with a lock' : ''}, continues and leaves nothing behind`, async (t) => {
      const room = new MoveRoom({ locks });
      const job = await room.run(from);
      await room.clock.passGently(5000);
      const before = room.files.written(job.id).length;
      t.true(before > 3);
      const report = await room.outcome(room.home.move(job, { member: room.member(to).host.overlay }));
      t.is(report.to, to);
      await room.clock.passGently(5000);
      t.deepEqual(room.files.violations, []);
      t.true(room.files.written(job.id).length > before + 5);
      t.deepEqual(room.copies(), [{ on: to, runs: true, state: 'running' }]);
      t.deepEqual([...room.kernel.access], [[`1000 ${room.member(to).host.overlay}`, 'granted']]);
      t.is(room.deputies.all.get(job.id)?.stream, room.member(to).host.overlay);
    });

test('a job can migrate before its host has reported on it', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('home');
  const report = await room.outcome(room.home.move(job, { member: room.member('n1').host.overlay }));
  t.is(report.to, 'n1');
});

test('the target keeps its reservation during a dump that takes minutes', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  room.member('n1').host.faults.push({ on: 'dump', what: 'is slow' });
  const report = await room.outcome(room.home.move(job, { member: room.member('n2').host.overlay }));
  t.is(report.to, 'n2');
  t.true(report.stillMs > 200_000 && report.stillMs < report.totalMs);
  t.is(report.frozenMs, 5);
  t.deepEqual(room.files.violations, []);
});

test('code that may use a feature of an earlier host stays off CPUs that lack it, if home does too', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  Object.assign(room.member('n2'), { cpuFlags: ['sse2', 'avx2'] });
  await room.outcome(room.home.move(job, { member: room.member('n2').host.overlay }));
  room.member('n2').host.code = [{ trait: 'cpuid', file: '/bin/sim' }];
  const back = room.outcome(room.home.move(job, { member: room.member('n1').host.overlay }));
  await t.throwsAsync(back, {
    code: 'PLUMP_REFUSED',
    message: 'cantmove: /bin/sim contains CPUID, and the CPU of n1 lacks avx2, as that of its home does',
  });
});

test('a disk that home has unmounted pins a job that uses it, and is dropped from a job that does not', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('home');
  const of = (path: string) => ({ path, readOnly: false, noexec: false });
  job.spec = { ...job.spec, mounts: [of('/'), of('/media/stick'), of('/srv')] };
  room.kernel.fates.set('/media/stick', 'nothing');
  const { host } = room.member('home');
  const to = { member: room.member('n1').host.overlay };
  host.held = ['/media/stick/film'];
  await t.throwsAsync(room.outcome(room.home.move(job, to)), {
    message: 'cantmove: it uses /media/stick, which home has unmounted',
  });
  t.deepEqual((await room.outcome(room.home.why(job))).reasons, [
    'cantmove: it uses /media/stick, which home has unmounted',
  ]);
  host.held = ['/srv/film'];
  await room.clock.passGently(11 * 60_000);
  t.is((await room.outcome(room.home.move(job, to))).to, 'n1');
  t.deepEqual(
    job.spec.mounts.map(({ gone }) => gone === true),
    [false, true, false],
  );
});

const stepsOf = ({ steps }: MoveReport) => steps.map(({ name }) => name).join(' ');

test('a job keeps running during the pre-copy, whose progress home can report', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  const { host } = room.member('n1');
  host.precopies.rounds = 2;
  host.faults.push({ on: 'precopy', what: 'is slow' });
  const move = room.home.move(job, { member: room.member('n2').host.overlay });
  const before = room.files.written(job.id).length;
  await room.clock.passGently(100_000);
  t.true(room.files.written(job.id).length > before + 50);
  t.deepEqual(await room.outcome(room.home.progress(job)), { to: 'n2', step: 'precopy', round: 1 });
  const report = await room.outcome(move);
  t.regex(stepsOf(report), /reserve prepare link precopy precopy hold quiet dump .* go connect discard$/);
  t.true(report.stillMs < 5000 && report.totalMs > 200_000);
  t.deepEqual(await room.outcome(room.home.progress(job)), {});
});

test('home ends a pre-copy that its source would continue forever', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  room.member('n1').host.precopies.rounds = Infinity;
  const report = await room.outcome(room.home.move(job, { member: room.member('n2').host.overlay }));
  t.regex(stepsOf(report), /link( precopy){8} hold/);
});

test('a job moves by a full dump if its pre-copied memory outgrows what the target can reserve', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  const [source, target] = [room.member('n1').host, room.member('n2').host];
  source.precopies = { rounds: 3, imageBytes: 2 ** 30 };
  source.faults.push({ on: 'precopy', what: 'is slow' });
  const move = room.home.move(job, { member: target.overlay });
  await room.clock.passGently(100_000);
  target.faults.push({ on: 'reserve', what: 'is refused' });
  t.regex(stepsOf(await room.outcome(move)), /link precopy hold/);
  t.deepEqual(room.files.violations, []);
});

test('a host that expels its guests does not wait for a pre-copy', async (t) => {
  const room = new MoveRoom();
  await room.run('n1');
  await room.outcome(room.expel('n1'));
  t.regex(room.home.reports.map(stepsOf).join(), /link hold/);
});
