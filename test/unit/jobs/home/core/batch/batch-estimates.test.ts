// What the later jobs of a batch count as, and where they start, in a simulated cluster.
import test from 'ava';
import type { SlotRequest } from '#runtime/jobs/home/core/home-deps.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { BalancedRoom } from '../../../../../helpers/policy/balanced-room.ts';
import { exit, guestOf, killForMemory, MB, use } from '../../../../../helpers/jobs/move-room/job-usage.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';
import { viewsOf } from '../../../../../helpers/jobs/move-room/room-member.ts';
import type { Program } from '../../../../../helpers/jobs/move-room/start-request.ts';

const batch = 'sweep';
const SIZES = { home: 256, n1: 256, n2: 1024 };

function sized(room: MoveRoom): MoveRoom {
  for (const [name, memoryMB] of Object.entries(SIZES)) room.member(name).memoryMB = memoryMB;
  return room;
}

/** A room whose queue grants no slot. `queue` submits a job, and returns what the queue knows of it. */
function roomWithQueue() {
  const requests: SlotRequest[] = [];
  const home = {
    awaitSlot: (request: SlotRequest) => (requests.push(request), new Promise<undefined>(() => {})),
    place: async () => undefined,
    allows: () => true,
    shareAt: () => undefined,
    starved() {},
    startEnded() {},
  };
  const room = sized(new MoveRoom({ balance: { home, wrapHost: (host) => host } }));
  const queue = async (program: Program = {}) => {
    void room.ask('best', { batch, pid: 9000 + requests.length, ...program });
    await room.clock.passGently(100);
    return requests.at(-1)!;
  };
  const suited = (need: SlotRequest) =>
    viewsOf([...room.members.values()], room.homeAddress).flatMap((member) =>
      need.mayBeOn(member) ? member.name : [],
    );
  return { room, queue, suited };
}

let lastPid = 100;
const start = (room: MoveRoom, where: string, program: Program = {}): Promise<Job> =>
  room.run(where, { batch, pid: ++lastPid, now: true, ...program });

async function runWithPeak(room: MoveRoom, peakMB: number): Promise<void> {
  await exit(room, await start(room, 'n2'), 0, { cpuMs: 0, residentBytes: peakMB * MB });
}

test('a job that already waits learns the peak of one that ends, and other batches do not', async (t) => {
  const { room, queue, suited } = roomWithQueue();
  const [need, other] = [await queue(), await queue({ batch: 'another' })];
  t.deepEqual(suited(need), ['home', 'n1', 'n2']);
  await runWithPeak(room, 400);
  t.deepEqual([need.memoryBytes, suited(need)], [400 * MB, ['n2']]);
  t.deepEqual([other.memoryBytes, suited(other)], [8 * MB, ['home', 'n1', 'n2']]);
});

test('a running job that gets one CPU for its four threads counts as four, also on the next host', async (t) => {
  const { room, queue } = roomWithQueue();
  const need = await queue();
  const job = await start(room, 'n1');
  for (let ms = 100; ms <= 10_000; ms += 100) {
    use(room, job, { cpuMs: ms, waitMs: 3 * ms, ownBytes: 50 * MB });
    await room.clock.passGently(100);
  }
  t.is(need.cpuPercent, 400);
  const { spec } = guestOf(room, await start(room, 'n2'));
  t.deepEqual(spec?.traits?.expected, { cpuPercent: 400, memoryBytes: 50 * MB });
  t.deepEqual([spec?.limits, spec?.env], [job.spec.limits, job.spec.env]);
  t.like(await queue({ cores: 1, memoryBytes: 20 * MB }), { cpuPercent: 100, memoryBytes: 20 * MB });
});

test('one outlier stops counting after a few jobs', async (t) => {
  const { room, queue } = roomWithQueue();
  const need = await queue();
  await runWithPeak(room, 900);
  for (let count = 0; count < 7; count++) await runWithPeak(room, 30);
  t.is(need.memoryBytes, 30 * MB);
});

test('an estimate beyond every member falls back to the largest, and is dropped if nothing starts', async (t) => {
  const { room, queue, suited } = roomWithQueue();
  await runWithPeak(room, 5000);
  const need = await queue();
  t.deepEqual([need.memoryBytes < 1024 * MB, suited(need)], [true, ['n2']]);
  await room.clock.passGently(70_000);
  t.deepEqual([need.memoryBytes, suited(need)], [8 * MB, ['home', 'n1', 'n2']]);
});

test('the estimate outlasts the agent, and steers a job that starts without a slot', async (t) => {
  const room = sized(new MoveRoom());
  await runWithPeak(room, 400);
  room.killAgent('home');
  await room.clock.passGently(3000);
  room.member('n2').place = { runnable: 5 };
  t.is(room.hostName(await start(room, 'best')), 'n2');
  room.member('n2').leaving = true;
  t.not(room.hostName(await start(room, 'best')), 'n2');
});

test('a job that was killed for memory is tried again on a larger member, until none is larger', async (t) => {
  const room = sized(new BalancedRoom('n1', 'n2').room);
  await room.clock.passGently(5000);
  const first = await start(room, 'n1');
  await killForMemory(room, first, 60 * MB);
  const second = await start(room, 'best', { retryOf: first.deputy.pid, now: false });
  t.deepEqual([room.hostName(second), room.home.startNotices(second)], ['n2', []]);
  await killForMemory(room, second, 900 * MB);
  const third = await start(room, 'best', { retryOf: second.deputy.pid, now: false });
  t.is(room.hostName(third), 'n2');
  t.regex(room.home.startNotices(third).join(), /no member that it may use has more memory/);
});

test('a retry keeps its --mem, and says so', async (t) => {
  const room = sized(new MoveRoom());
  const program = { memoryBytes: 48 * MB, limits: { memoryBytes: 48 * MB } };
  const first = await start(room, 'n1', program);
  await killForMemory(room, first, 48 * MB);
  const second = await start(room, 'best', { ...program, retryOf: first.deputy.pid });
  t.is(guestOf(room, second).spec?.limits.memoryBytes, 48 * MB);
  t.regex(room.home.startNotices(second).join(), /the same --mem/);
});

test('a job that needs the memory of a sleeping one starts after all, and waits for one that computes', async (t) => {
  for (const computes of [false, true]) {
    const cluster = new BalancedRoom('n1');
    const { room } = cluster;
    cluster.setCpus({ home: 4, n1: 4 });
    for (const name of ['home', 'n1']) {
      room.member(name).memoryMB = 2048;
      cluster.freeMB.set(name, 900);
    }
    await room.clock.passGently(5000);
    const first = await room.run('best', { pid: 1, batch });
    for (let second = 0; second < 90; second++) {
      use(room, first, { ownBytes: 1000 * MB, cpuMs: computes ? 1000 * second : 0 });
      if (second === 5) room.ask('best', { pid: 2, batch }).catch(() => {});
      await room.clock.passGently(1000);
    }
    t.is(room.home.queued().length, computes ? 1 : 0);
  }
});
