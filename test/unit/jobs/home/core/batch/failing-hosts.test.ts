// Batches on a simulated cluster with a broken PC, bad inputs or a lost host.
import test from 'ava';
import { NoMemberError } from '#runtime/common/model/member/no-member.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import type { Program } from '../../../../../helpers/jobs/move-room/start-request.ts';
import { BalancedRoom } from '../../../../../helpers/policy/balanced-room.ts';

interface Sweep {
  readonly jobs: number;
  readonly tries?: number;
  readonly jobMs?: number;
  /** The time of job 1, whatever its result is. */
  readonly firstJobMs?: number;
  fails(host: string, seq: number): boolean;
}

const tryAt = (seq: number, pid: number, array = 0): Program => ({
  batch: 'sweep',
  task: { array, key: `${seq}` },
  pid,
});

/** Keeps eight jobs submitted. A job that fails does so at once. */
async function runSweep({ jobs, tries = 1, jobMs = 3000, firstJobMs, fails }: Sweep) {
  const { room } = new BalancedRoom('n1', 'n2');
  await room.clock.passGently(5000);
  const runs: { seq: number; host: string; hasFailed: boolean; at: number }[] = [];
  const notices: string[] = [];
  let [next, pid, working] = [1, 100, 8];
  const succeeds = async (seq: number) => {
    const job = await room.ask('best', tryAt(seq, pid++)).then((answer) => ('job' in answer ? answer.job : undefined));
    const host = room.hostName(job!);
    const hasFailed = fails(host, seq);
    runs.push({ seq, host, hasFailed, at: room.clock.now() });
    notices.push(...room.home.startNotices(job!));
    const usualMs = hasFailed ? 50 : jobMs;
    await new Promise<void>((resolve) => room.clock.after(seq === 1 ? (firstJobMs ?? usualMs) : usualMs, resolve));
    room.home.ended(job!.id, job!.deputy.token, hasFailed ? 139 : 0);
    return !hasFailed;
  };
  const work = async () => {
    for (let seq = next++; seq <= jobs; seq = next++)
      for (let left = tries; left > 0 && !(await succeeds(seq)); ) left--;
  };
  const all = Promise.all(Array.from({ length: working }, () => work().finally(() => working--)));
  const isWorking = () => working > 0;
  while (isWorking()) await room.clock.passGently(1000);
  await all;
  return { runs, notices, failed: jobs - runs.filter(({ hasFailed }) => !hasFailed).length };
}

for (const broken of ['n2', 'home'])
  test(`with one retry no job fails although ${broken} is broken, and the batch names it once`, async (t) => {
    const { failed, notices } = await runSweep({ jobs: 30, tries: 2, fails: (host) => host === broken });
    t.is(failed, 0);
    t.is(notices.length, 1);
    t.regex(notices.join(), new RegExp(`job after job fails on ${broken} `));
  });

test('without retries a broken PC takes few jobs, even before any has succeeded elsewhere', async (t) => {
  const { failed, notices } = await runSweep({ jobs: 30, jobMs: 20_000, fails: (host) => host === 'n2' });
  t.true(failed <= 8, `${failed} jobs failed`);
  t.regex(notices.join(), /fails on n2 /);
});

test('two broken PCs do not excuse each other', async (t) => {
  const { failed, notices } = await runSweep({ jobs: 30, tries: 3, fails: (host) => host !== 'n1' });
  t.deepEqual([failed, notices.length], [0, 2]);
});

test('one retry saves every job although most PCs are broken and none has succeeded yet', async (t) => {
  t.like(await runSweep({ jobs: 30, tries: 2, jobMs: 20_000, fails: (host) => host !== 'n1' }), { failed: 0 });
});

test('a PC that works again gets its share of the jobs', async (t) => {
  const { runs } = await runSweep({ jobs: 100, fails: (host, seq) => host === 'n2' && seq < 20 });
  t.true(runs.slice(-15).filter(({ host }) => host === 'n2').length >= 4);
});

for (const tries of [1, 3])
  for (const [what, fails] of [
    ['everywhere', () => true],
    ['for its first inputs', (_host, seq) => seq <= 20],
    ['for three inputs in a row', (_host, seq) => seq > 10 && seq <= 13],
    ['for a long run of inputs', (_host, seq) => seq > 10 && seq <= 30],
  ] satisfies [string, Sweep['fails']][])
    test(`a program that fails ${what} keeps its hosts with --retries ${tries}`, async (t) => {
      const { runs, notices } = await runSweep({ jobs: 45, tries, fails });
      t.deepEqual(notices, []);
      t.is(new Set(runs.filter(({ seq }) => seq > 33).map(({ host }) => host)).size, 3);
    });

test('a program that fails everywhere keeps its hosts while one of them has finished nothing', async (t) => {
  const { runs } = await runSweep({ jobs: 30, firstJobMs: 100_000, fails: () => true });
  const lastStartMs = runs.at(-1)!.at - runs[0]!.at;
  t.true(lastStartMs < 20_000, `the last job started after ${lastStartMs} ms`);
});

test('a retry starts on the host of its failure if it may use no other', async (t) => {
  const room = new MoveRoom();
  const first = await room.run('n1', tryAt(1, 100));
  room.home.ended(first.id, first.deputy.token, 1);
  t.is(room.hostName(await room.run('n1', tryAt(1, 101))), 'n1');
});

test('a host that is set aside for one array still gets the jobs of another', async (t) => {
  const room = new MoveRoom({ hosts: ['n1'] });
  await room.run('home', tryAt(0, 100, 7));
  for (const seq of [1, 2, 3]) {
    const job = await room.run('n1', tryAt(seq, 100 + seq, 7));
    room.home.ended(job.id, job.deputy.token, 1);
  }
  room.member('home').place = { runnable: 9 };
  t.is(room.hostName(await room.run('best', tryAt(4, 104, 7))), 'home');
  t.is(room.hostName(await room.run('best', tryAt(5, 105, 8))), 'n1');
});

test('a job starts again only when its copy on a silent host is fenced, also in another batch and under a new agent', async (t) => {
  const room = new MoveRoom();
  const first = await room.run('n1', { ...tryAt(1, 100), lostTtlMs: 300_000 });
  await room.run('n1', { pid: 101, lostTtlMs: 300_000 });
  room.cut('home', 'n1');
  await room.clock.passGently(40_000);
  room.killAgent('home');
  await room.clock.passGently(15_000);
  const again = room.ask('n2', { ...tryAt(1, 102), batch: 'resumed' });
  await room.run('n2', tryAt(2, 103));
  await room.clock.passGently(30_000);
  t.like(room.home.queued(), [{ waitsFor: 'fence' }]);
  await room.outcome(room.home.forget(room.home.byPid(first.deputy.pid)!));
  t.true('job' in (await room.outcome(again)));
  t.false(room.kernel.mayWrite(room.member('n1').host.overlay, 1000, first.id));
});

test('the refusal of a member that is off can pass, unlike that of a job that must stay at home', async (t) => {
  const room = new MoveRoom();
  room.powerOff('n1');
  await t.throwsAsync(room.run('n1'), { instanceOf: NoMemberError });
  t.false((await t.throwsAsync(room.run('n2', { pid: 101, uid: 0 }))) instanceof NoMemberError);
});
