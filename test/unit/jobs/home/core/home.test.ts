// A home in a simulated cluster: placement, queueing, refused migrations and agent restarts.
import test from 'ava';
import { violations } from '../../../../helpers/jobs/move-room/aftermath.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';
import { type Job, moveOf } from '#runtime/jobs/job/core/job.ts';

test('a job starts on the least loaded member, and an unreachable member is skipped', async (t) => {
  const room = new MoveRoom();
  await room.run('home', { pid: 1001 });
  room.cut('home', 'n1');
  const job = await room.run('best', { pid: 1002 });
  t.is(room.hostName(job), 'n2');
  await room.clock.passGently(10_000);
  t.deepEqual(
    room.copies().map(({ on, runs }) => ({ on, runs })),
    [
      { on: 'home', runs: true },
      { on: 'n2', runs: true },
    ],
  );
  t.deepEqual(room.files.violations, []);
});

test("home reports a remote job's current CPU use", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  t.is(room.home.view(job).cpuPercent, undefined, 'a rate needs two reports');
  await room.clock.passGently(10_000);
  t.is(room.home.view(job).cpuPercent, 50);
});

test('a start fails and leaves nothing behind if no requested member answers', async (t) => {
  const room = new MoveRoom();
  room.cut('home', 'n1');
  await t.throwsAsync(room.run('n1'), { message: /n1/ });
  room.cut('home', 'n1', false);
  await room.clock.passGently(20_000);
  t.deepEqual(room.copies(), []);
  t.deepEqual([...room.journal], []);
  t.deepEqual([...room.kernel.access], []);
});

test('a start waits for a requested member that is suspect, but not for one that is dead', async (t) => {
  const room = new MoveRoom();
  room.member('n1').suspect = true;
  const starting = room.run('n1');
  await room.clock.passGently(4000);
  t.deepEqual(room.copies(), []);
  room.member('n1').suspect = false;
  t.is(room.hostName(await starting), 'n1');
  room.powerOff('n2');
  await t.throwsAsync(room.run('n2', { pid: 1002 }), { message: 'none of the requested members is available' });
});

test('a requested migration waits for a target that is suspect', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  room.member('n2').suspect = true;
  const moving = room.home.move(job, { member: room.member('n2').host.overlay });
  await room.clock.passGently(4000);
  t.is(room.hostName(job), 'n1');
  room.member('n2').suspect = false;
  t.like(await room.outcome(moving), { from: 'n1', to: 'n2' });
});

test('a missing program leaves nothing behind', async (t) => {
  const room = new MoveRoom();
  await t.throwsAsync(room.run('n1', { argv: ['missing'] }), { message: 'nothing to run' });
  await room.clock.passGently(10_000);
  t.deepEqual(room.copies(), []);
  t.deepEqual([...room.kernel.routes, ...room.kernel.access, ...room.journal], []);
});

test("one user's 200 jobs all run through 50 slots, of which six stay free for other users", async (t) => {
  const room = new MoveRoom();
  room.settings = { ...room.settings, jobs: 50 };
  const started = Array.from({ length: 200 }, (_, index) => room.run('home', { pid: 2000 + index }));
  await room.clock.passGently(5000);
  t.is(room.home.jobs().length, 44);
  t.is(room.home.queued().length, 156);
  for (let turn = 0; turn < 40 && room.home.jobs().length > 0; turn++) {
    for (const job of room.home.jobs()) room.deputies.kill(job);
    await room.clock.passGently(2000);
  }
  t.is((await Promise.all(started)).length, 200);
  t.deepEqual(room.copies(), []);
});

test('the jobs of a home with more than 254 of them start at once, each with its own address', async (t) => {
  const room = new MoveRoom();
  room.settings = { ...room.settings, jobs: 400 };
  const started = Array.from({ length: 260 }, (_, index) => room.run('home', { pid: 2000 + index }));
  await room.clock.passGently(5000);
  t.is(new Set(room.home.jobs().map(({ spec }) => JSON.stringify(spec.network))).size, 260);
  t.is((await Promise.all(started)).length, 260);
});

test('migration is refused to the current host, during another migration and for an unmovable job', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { pid: 3001 });
  const to = (name: string) => ({ member: room.member(name).host.overlay });
  await t.throwsAsync(room.outcome(room.home.move(job, to('n1'))), { message: /already/ });
  const moving = room.home.move(job, to('n2'));
  await t.throwsAsync(room.outcome(room.home.move(job, to('n2'))), { code: 'PLUMP_BUSY' });
  await room.outcome(moving);
  const ring = await room.run('n1', { pid: 3002, argv: ['io_uring'] });
  await t.throwsAsync(room.outcome(room.home.move(ring, to('n2'))), { message: 'cantmove: io_uring' });
  t.deepEqual(
    room.copies().map(({ on, runs }) => ({ on, runs })),
    [
      { on: 'n1', runs: true },
      { on: 'n2', runs: true },
    ],
  );
});

test('a migration and a checkpoint wait for a job that is still starting', async (t) => {
  for (const request of ['move', 'checkpoint']) {
    const room = new MoveRoom();
    void room.ask('n1');
    while (room.home.jobs()[0]?.state.name !== 'starting') await room.clock.passGently(10);
    const [job] = room.home.jobs() as [Job];
    const answer = request === 'move' ? room.home.move(job, 'home') : room.home.checkpoints.take(job, { stops: false });
    await t.notThrowsAsync(room.outcome<unknown>(answer), request);
  }
});

test('migration to an unsuitable member fails with the reason and does not disturb the job', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('home', { pid: 3201 });
  await room.clock.passGently(3000);
  const { place, host } = room.member('n1');
  const to = { member: host.overlay };
  const cases: [object, RegExp][] = [
    [{ closed: 'takes no guests' }, /^cantmove: n1 takes no guests$/],
    [{ freeBytes: 10 }, /^cantmove: not enough memory on n1: /],
    [{ xsave: { mask: 0, bytes: 0 } }, /^cantmove: the XSAVE layout of n1 \(unknown\) differs/],
    [{ immobile: 'has no CRIU' }, /^cantmove: n1 has no CRIU$/],
  ];
  for (const [change, message] of cases) {
    room.member('n1').place = { ...place, ...change };
    await t.throwsAsync(room.outcome(room.home.move(job, to)), { code: 'PLUMP_REFUSED', message });
  }
  room.member('n1').place = place;
  room.powerOff('n1');
  await t.throwsAsync(room.outcome(room.home.move(job, to)), { message: 'cantmove: n1 does not answer' });
  await t.throwsAsync(room.outcome(room.home.move(job, { member: 'fd00::99' })), {
    message: 'cantmove: fd00::99 does not answer',
  });
  room.cut('home', 'n2');
  const silent = room.home.move(job, { member: room.member('n2').host.overlay });
  await t.throwsAsync(room.outcome(silent), { code: 'PLUMP_UNREACHABLE' });
  room.cut('home', 'n2', false);
  const wrong = await room.settled(() => violations({ room, job, locks: false, mayEnd: () => undefined }));
  t.deepEqual([...room.files.violations, ...wrong], []);
});

test('a locked job starts on the requested member, or else at home, and stays there', async (t) => {
  const room = new MoveRoom();
  const away = await room.run('n1', { pid: 3101, nomig: true });
  t.is(room.hostName(away), 'n1');
  const refused = { message: 'cantmove: locked (--nomig, plumpos lock)' };
  await t.throwsAsync(room.outcome(room.home.move(away, 'home')), refused);
  const best = await room.run('best', { pid: 3102, nomig: true });
  t.is(room.hostName(best), 'home');
  await t.throwsAsync(room.outcome(room.home.move(best, { member: room.member('n2').host.overlay })), refused);
  t.deepEqual((await room.outcome(room.home.why(best))).reasons, [refused.message]);
});

test('50 simultaneous migrations all finish, within the limit per member', async (t) => {
  const room = new MoveRoom();
  const jobs = await Promise.all(Array.from({ length: 50 }, (_, index) => room.run('n1', { pid: 4000 + index })));
  const member = room.member('n2').host.overlay;
  const moves = Promise.all(jobs.map((job) => room.home.move(job, { member })));
  let peak = 0;
  let over = false;
  moves.finally(() => (over = true)).catch(() => {});
  while (!over) {
    await room.clock.passGently(50);
    peak = Math.max(peak, room.home.jobs().filter((job) => moveOf(job) !== undefined).length);
  }
  t.is(peak, room.settings.movesPerMember);
  t.true(room.copies().every(({ on, runs }) => on === 'n2' && runs));
  t.deepEqual(room.files.violations, []);
});

test('a job whose deputy was killed ends with status 125', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { pid: 6001 });
  room.deputies.kill(job);
  await room.clock.passGently(10_000);
  const { state, status, text } = room.home.view(job);
  t.deepEqual([state, status, text], ['ended', 125, 'the deputy is gone, so the exit status of the job is unknown']);
});

test('a start is cancelled cleanly if the caller disconnects while it waits', async (t) => {
  for (const afterMs of [0, 1000]) {
    const room = new MoveRoom();
    const gone = new AbortController();
    room.cut('home', 'n1');
    await room.clock.passGently(3000);
    const asked = room.ask('n1', { withdrawn: gone.signal });
    asked.catch(() => {});
    await room.clock.passGently(afterMs);
    gone.abort(new Error('gone'));
    room.cut('home', 'n1', false);
    await room.clock.passGently(60_000);
    t.deepEqual([room.copies(), room.home.jobs()], [[], []]);
    t.deepEqual(
      room.events.filter((event) => event.startsWith('job.lost')),
      [],
    );
  }
});

test("a restarted agent publishes a job's ports without waiting for the rest of its recovery", async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  void room.home.move(job, { member: room.member('n2').host.overlay }).catch(() => {});
  while (moveOf(job) === undefined) await room.clock.passGently(10);
  room.cut('home', 'n2');
  room.killAgent('home');
  // The published ports do not survive the agent.
  room.kernel.ports.clear();
  await room.clock.passGently(1100);
  t.deepEqual([...room.kernel.ports.keys()], [job.id]);
});

test('the exit status of a job survives an agent restart', async (t) => {
  const room = new MoveRoom();
  const told = await room.run('n1', { pid: 6101 });
  const late = await room.run('n1', { pid: 6102 });
  room.home.ended(told.id, told.deputy.token, 3);
  room.deputies.kill(late);
  room.lookAtDeputies();
  await room.clock.passGently(1000);
  room.home.ended(late.id, late.deputy.token, 130);
  await room.clock.passGently(5000);
  room.killAgent('home');
  await room.clock.passGently(5000);
  for (const [pid, status] of [
    [6101, 3],
    [6102, 130],
  ] as const) {
    const job = room.home.byPid(pid);
    t.is(job && room.home.view(job).status, status);
  }
});

test('nice and immediate signals are refused during a migration', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1', { pid: 6201 });
  const moving = room.home.move(job, { member: room.member('n2').host.overlay });
  await room.clock.passGently(300);
  t.not(moveOf(job), undefined);
  await t.throwsAsync(room.outcome(room.home.nice(job, 5)), { code: 'PLUMP_BUSY' });
  await t.throwsAsync(room.outcome(room.home.signalNow(job, 19)), { code: 'PLUMP_BUSY' });
  await room.outcome(moving);
  await room.outcome(room.home.signalNow(job, 19));
  t.deepEqual(room.signals.heard(job), [19]);
});
