// Where a job with `--same-cpu` starts, migrates and resumes, in a simulated cluster.
import test from 'ava';
import type { CpuModel } from '#runtime/common/model/cpu/cpu-model.ts';
import { BalancedRoom } from '../../../../helpers/policy/balanced-room.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const ZEN: CpuModel = { vendor: 'AMD', family: 0x17, model: 1, stepping: 1, l2KB: 512 };
const REASON = '--same-cpu: the CPU of n1 is from AMD, and that of home from Intel';

/** n1 differs from home and n2 only in its vendor, so it takes any job without the option. */
function mixed(room: MoveRoom = new MoveRoom()): MoveRoom {
  room.member('n1').cpuModel = ZEN;
  return room;
}

async function mixedCluster(): Promise<BalancedRoom> {
  const cluster = new BalancedRoom('n1', 'n2');
  await mixed(cluster.room).clock.passGently(5000);
  return cluster;
}

test('--on with an unlike member is refused with the reason', async (t) => {
  const room = mixed();
  await t.throwsAsync(room.run('n1', { sameCpu: true }), { code: 'PLUMP_REFUSED', message: REASON });
  t.is(room.hostName(await room.run('n2', { sameCpu: true, pid: 2 })), 'n2');
  t.is(room.hostName(await room.run('n1', { pid: 3 })), 'n1');
});

test('migrate refuses an unlike member, and ps --why says so, also after a restart of the agent', async (t) => {
  const room = mixed();
  await room.run('home', { sameCpu: true });
  room.killAgent('home');
  await room.clock.passGently(5000);
  const job = room.home.jobs()[0]!;
  t.deepEqual((await room.outcome(room.home.why(job))).members, [
    { name: 'n1', reasons: [`cantmove: ${REASON}`], obstacles: [{ kind: 'same-cpu', text: REASON }] },
    { name: 'n2', reasons: [], obstacles: [] },
  ]);
  await t.throwsAsync(room.outcome(room.home.move(job, { member: room.member('n1').host.overlay })), {
    message: `cantmove: ${REASON}`,
  });
  room.member('n2').place = { runnable: 9 };
  t.is((await room.outcome(room.home.move(job, 'best'))).to, 'n2');
});

test('queued jobs wait for a CPU like that of home, although another is free', async (t) => {
  const cluster = await mixedCluster();
  for (let pid = 100; pid < 104; pid++) cluster.room.ask('best', { sameCpu: true, pid }).catch(() => {});
  await cluster.room.clock.passGently(5000);
  t.deepEqual([cluster.counts(), cluster.room.home.queued().length], [{ home: 1, n1: 0, n2: 1 }, 2]);
});

test('jobs that do not wait share the like members', async (t) => {
  const cluster = await mixedCluster();
  for (let pid = 100; pid < 104; pid++) await cluster.room.run('best', { sameCpu: true, now: true, pid });
  t.deepEqual(cluster.counts(), { home: 2, n1: 0, n2: 2 });
});

test('the balancer spreads the jobs over the like members, and proposes no other', async (t) => {
  const cluster = await mixedCluster();
  for (let pid = 100; pid < 106; pid++) await cluster.room.run('home', { sameCpu: true, pid });
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 0, n2: 3 });
});

for (const recovery of [{ checkpointMs: 10_000 }, { retries: 1 }])
  test(`a lost job with ${Object.keys(recovery).join()} goes on at a busy home, not on an unlike member`, async (t) => {
    const room = mixed();
    await room.run('best', { pid: 1 });
    room.member('home').place = { runnable: 9 };
    room.member('n1').place = { runnable: 5 };
    const { id } = await room.run('best', { sameCpu: true, recovery, lostTtlMs: 20_000 });
    await room.clock.passGently(30_000);
    const host = () => room.hostName(room.home.jobs().find((job) => job.id === id)!);
    t.is(host(), 'n2');
    room.powerOff('n2');
    await room.clock.passGently(120_000);
    t.deepEqual([host(), room.copies().filter(({ runs }) => runs).length], ['home', 2]);
  });
