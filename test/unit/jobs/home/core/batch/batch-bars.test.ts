// The other jobs of a batch after one of them was held on an older CPU, in a simulated cluster.
import test from 'ava';
import { maskOf } from '#runtime/jobs/home/core/job-mask.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { BalancedRoom } from '../../../../../helpers/policy/balanced-room.ts';
import { memberEntry } from '../../../../../helpers/network/member-room.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import type { Program } from '../../../../../helpers/jobs/move-room/start-request.ts';

const HOSTS = ['n1', 'n2', 'n3'];
const batch = 'sweep';

/** n1 and n2 lack a feature that home and n3 have. */
function mixed(room: MoveRoom): MoveRoom {
  room.member('home').cpuFlags = room.member('n3').cpuFlags = ['sse2', 'avx2'];
  return room;
}

async function hold(room: MoveRoom, job: Job): Promise<void> {
  const guest = [...room.member(room.hostName(job)).host.guests.values()].find(({ ref }) => ref.id === job.id);
  guest!.hold = { urgency: 'needed', reason: 'instruction', file: '/home/alice/sim' };
  await room.clock.passGently(10_000);
}

async function end(room: MoveRoom, job: Job, status = 0): Promise<void> {
  room.home.ended(job.id, job.deputy.token, status);
  await room.clock.passGently(2000);
}

/** The batch's first job was held on n1 and has ended. Without a bar, the next job would prefer n1 and n2. */
async function afterHold(program: Program = {}): Promise<MoveRoom> {
  const room = mixed(new MoveRoom({ hosts: HOSTS }));
  const first = await room.run('n1', { batch, pid: 100, ...program });
  await hold(room, first);
  await end(room, first, program.nomig === true ? 132 : 0);
  room.member('home').place = { runnable: 9 };
  room.member('n3').place = { runnable: 5 };
  return room;
}

async function hostOfNext(room: MoveRoom, program: Program, where = 'best'): Promise<string> {
  return room.hostName(await room.run(where, { pid: 200 + room.home.jobs().length, ...program }));
}

/** The mask of `--only` for the members with these indexes, where home has 0. */
function only(...indexes: number[]): Program {
  return {
    mask: maskOf(
      indexes.map((index) => memberEntry(index).number),
      undefined,
    ),
  };
}

for (const nomig of [false, true])
  test(`after a held job has ${nomig ? 'failed' : 'come home'}, its batch avoids that kind of CPU`, async (t) => {
    const room = await afterHold({ nomig });
    t.is(await hostOfNext(room, { batch }), 'n3');
    t.regex(await hostOfNext(room, { batch: 'another' }), /^n[12]$/);
    t.regex(await hostOfNext(room, {}), /^n[12]$/);
  });

test('the batch still avoids it after a restart of the agent', async (t) => {
  const room = await afterHold();
  room.killAgent('home');
  await room.clock.passGently(5000);
  t.is(await hostOfNext(room, { batch }), 'n3');
});

test('a batch that has no other member still starts its jobs there', async (t) => {
  const room = await afterHold();
  t.is(await hostOfNext(room, { batch }, 'n1'), 'n1');
  t.is(await hostOfNext(room, { batch, ...only(1, 3) }), 'n3');
  room.member('n3').leaving = true;
  t.is(await hostOfNext(room, { batch, ...only(1, 3) }), 'n1');
});

test('a running job of the batch does not migrate there, and ps --why says why', async (t) => {
  const room = mixed(new MoveRoom({ hosts: HOSTS }));
  const other = await room.run('home', { batch, pid: 101 });
  await hold(room, await room.run('n1', { batch, pid: 100 }));
  const text = 'in a job of its batch on a CPU like that of n2, /home/alice/sim has met an illegal instruction';
  const message = `cantmove: ${text}`;
  t.deepEqual((await room.outcome(room.home.why(other))).members[1], {
    name: 'n2',
    reasons: [message],
    obstacles: [{ kind: 'cpu-failed-in-batch', text }],
  });
  await t.throwsAsync(room.outcome(room.home.move(other, { member: room.member('n2').host.overlay })), { message });
  room.member('n3').place = { runnable: 5 };
  t.is((await room.outcome(room.home.move(other, 'best'))).to, 'n3');
});

test('a batch is forgotten with its last ended job', async (t) => {
  const room = await afterHold();
  for (let pid = 1000; pid < 2000; pid++) {
    const job = await room.run('home', { pid });
    room.home.ended(job.id, job.deputy.token, 0);
  }
  await room.clock.passGently(5000);
  t.regex(await hostOfNext(room, { batch }), /^n[12]$/);
});

async function idleCluster(): Promise<BalancedRoom> {
  const cluster = new BalancedRoom(...HOSTS);
  await mixed(cluster.room).clock.passGently(5000);
  return cluster;
}

async function submit({ room }: BalancedRoom, count: number, program: Program): Promise<void> {
  for (let pid = 100; pid < 100 + count; pid++) room.ask('best', { ...program, pid }).catch(() => {});
  await room.clock.passGently(2000);
}

function jobOn({ room }: BalancedRoom, name: string): Job {
  return room.home.jobs().find((job) => room.hostName(job) === name)!;
}

test('queued jobs of the batch leave the free CPUs of that kind to other jobs', async (t) => {
  const cluster = await idleCluster();
  const { room } = cluster;
  await submit(cluster, 8, { batch });
  const held = jobOn(cluster, 'n1');
  await hold(room, held);
  await end(room, held);
  await end(room, jobOn(cluster, 'n2'));
  t.deepEqual([cluster.counts(), room.home.queued().length], [{ home: 1, n1: 0, n2: 0, n3: 1 }, 4]);
  await end(room, jobOn(cluster, 'n3'));
  t.deepEqual([cluster.counts(), room.home.queued().length], [{ home: 1, n1: 0, n2: 0, n3: 1 }, 3]);
  t.regex(await hostOfNext(room, { batch: 'another' }), /^n[12]$/);
});

test('queued jobs that may use only that kind of CPU still get its slots', async (t) => {
  const cluster = await idleCluster();
  await submit(cluster, 5, { batch, ...only(1, 2) });
  await hold(cluster.room, jobOn(cluster, 'n1'));
  t.deepEqual([cluster.counts(), cluster.room.home.queued().length], [{ home: 1, n1: 1, n2: 1, n3: 0 }, 2]);
});

test('the balancer spreads the jobs of the batch over the other members', async (t) => {
  const cluster = await idleCluster();
  const { room } = cluster;
  cluster.knobs.set('home', { stay: true });
  for (let pid = 101; pid < 106; pid++) await room.run('home', { batch, pid });
  await hold(room, await room.run('n1', { batch, pid: 100 }));
  cluster.knobs.clear();
  await room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 0, n2: 0, n3: 3 });
});
