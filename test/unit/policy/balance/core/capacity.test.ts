import test from 'ava';
import { freeSlots, movePays, moveSeconds } from '#runtime/policy/balance/core/offload/move-cost.ts';
import { shortMemory } from '#runtime/policy/balance/core/offload/memory-pressure.ts';
import { Reservations } from '#runtime/policy/balance/core/reservations.ts';
import { admissibleJobs, type TargetCapacity, type CapacityRequest } from '#runtime/policy/balance/core/capacity.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';

const pc = (work: number, cpus = 1, speed = 10_000) => ({ work, cpus, speed });

function granted(request: Partial<CapacityRequest> = {}, target: Partial<TargetCapacity> = {}): number {
  return admissibleJobs(
    { reason: 'load', jobs: 8, weight: 100, memoryMB: 16, mean: 400, offered: false, from: pc(5600), ...request },
    {
      own: pc(0),
      freeMB: 4096,
      incoming: 0,
      estimate: { members: 14, mean: 400, minMean: 400, under: 13, seekers: 13, excess: 5200, scale: 1 },
      betterKnown: false,
      ...target,
    },
    BALANCE,
  );
}

test("a member accepts jobs up to its share of the cluster's load", (t) => {
  t.is(granted(), 4);
  t.is(granted({}, { own: pc(300) }), 1);
  t.is(granted({}, { own: pc(400), betterKnown: true }), 0);
  t.is(granted({}, { own: pc(400) }), 1, 'one more if it knows no better target');
  t.is(granted({ offered: true }, { own: pc(400) }), 0, 'it makes no offer beyond its share');
  t.is(granted({ jobs: 20 }, { own: pc(0, 4) }), 16, 'four CPUs, four shares');
  t.is(granted({ jobs: 20 }, { own: pc(0, 1, 20_000) }), 8, 'twice the speed, two shares');
});

test("the lower of the sender's and the target's estimate of the mean applies", (t) => {
  t.is(granted({ mean: 200 }), 2);
  t.is(granted({ mean: 100_000 }), 4);
});

test('an idle CPU accepts a job regardless of the mean', (t) => {
  t.is(granted({ mean: 10, from: pc(200) }), 1);
  t.is(granted({ mean: 10, from: pc(1000) }, { own: pc(100, 4) }), 3);
});

test('a job is refused if it would not be better off', (t) => {
  t.is(granted({ from: pc(100) }), 0);
  t.is(granted({ from: pc(200) }, { own: pc(100) }), 0);
  t.is(granted({ from: pc(300) }), 1, 'a second job would leave the sender less loaded than the target');
});

test('free memory and the limit on incoming jobs cap a grant', (t) => {
  t.is(granted({ memoryMB: 1000 }, { freeMB: 2100 }), 2);
  t.is(granted({ memoryMB: 5000 }), 0);
  t.is(granted({}, { incoming: BALANCE.maxIncoming }), 0);
  t.is(granted({ weight: 0 }), 0);
});

test('requests for memory, leave and start are limited by memory but not by load', (t) => {
  t.is(granted({ reason: 'memory', jobs: 1, from: pc(100) }, { own: pc(900) }), 1);
  t.is(granted({ reason: 'leave', from: pc(100) }, { own: pc(900) }), 1);
  t.is(granted({ reason: 'start', jobs: 1, from: pc(0) }, { own: pc(900) }), 1);
  t.is(granted({ reason: 'memory', jobs: 1, memoryMB: 5000 }), 0);
});

test('a stuck request is granted even if the target is already at the mean', (t) => {
  t.is(granted({ mean: 200, from: pc(2400) }, { own: pc(200), betterKnown: true }), 0);
  t.is(granted({ reason: 'stuck', mean: 200, from: pc(2400) }, { own: pc(200), betterKnown: true }), 4);
});

test('targets accept more than their share from a member with tens of thousands of jobs', (t) => {
  t.is(granted({ jobs: 64, from: pc(4_000_000) }), BALANCE.maxIncoming);
});

test('a reservation counts until it is used, released or expired', (t) => {
  const reservations = new Reservations();
  reservations.hold(7, 1, 3, 100, 16, 5000);
  reservations.hold(8, 1, 1, 50, 8, 6000);
  t.deepEqual([reservations.jobs, reservations.work, reservations.memoryMB, reservations.comingWork], [4, 350, 56, 0]);
  t.is(reservations.claim(9, 1), undefined, 'another member cannot claim it');
  t.deepEqual(reservations.claim(7, 1), { weight: 100, memoryMB: 16 });
  t.deepEqual([reservations.jobs, reservations.work, reservations.comingWork], [4, 350, 100]);
  reservations.finishArrival(100, 16);
  reservations.release(7, 1, 1);
  t.deepEqual(
    reservations.expire(5000).map(({ from, seq }) => [from, seq]),
    [[7, 1]],
  );
  t.is(reservations.claim(7, 1), undefined);
  reservations.forget(8);
  t.deepEqual([reservations.jobs, reservations.work, reservations.memoryMB, reservations.comingWork], [0, 0, 0, 0]);
});

test('a migration pays off if the job makes more progress on the target in its expected life', (t) => {
  const job = { weight: 100, leftS: 10, moveS: 1, cpuS: 0 };
  t.true(movePays(pc(300), pc(100), job));
  t.false(movePays(pc(300), pc(100), { ...job, moveS: 6 }), 'a slow transfer does not pay off');
  t.true(movePays(pc(300), pc(100), { ...job, moveS: 6, leftS: 60 }), 'it does for an old job');
  t.is(moveSeconds(200, { fixedS: 0.3, linkMBs: 100 }), 2.3);
});

test('a migration must recover its CPU cost between busy CPUs, but not to an idle CPU', (t) => {
  const slow = (work: number) => pc(work, 1, 500);
  const job = { weight: 100, leftS: 60, moveS: 10, cpuS: 0.5 };
  t.true(movePays(slow(600), slow(300), { ...job, cpuS: 0 }));
  t.false(movePays(slow(600), slow(300), job));
  t.true(movePays(slow(600), slow(300), { ...job, leftS: 300 }), 'a long-lived job recovers it');
  t.true(movePays(pc(600), pc(300), { ...job, moveS: 0.5 }), 'so does a job on fast PCs');
  t.true(movePays(slow(200), slow(0), { ...job, cpuS: 100 }));
});

test('concurrent migrations are limited by number and by transfer time', (t) => {
  t.is(freeSlots(10, { count: 0, memoryMB: 0 }, 100, BALANCE), 8);
  t.is(freeSlots(10, { count: 8, memoryMB: 0 }, 100, BALANCE), 0);
  t.is(freeSlots(100, { count: 8, memoryMB: 0 }, 100, BALANCE), 17);
  t.is(freeSlots(100, { count: 1, memoryMB: 200 }, 100, BALANCE), 0);
  t.is(freeSlots(1_000_000, { count: 0, memoryMB: 0 }, 100, BALANCE), BALANCE.maxOutgoing);
});

test('a member is under memory pressure if tasks wait for memory or almost none is free', (t) => {
  const short = (somePercent: number, freeMB: number) =>
    shortMemory({ somePercent, minutePercent: somePercent, freeMB, protectedMB: 0, totalMB: 1024 }, BALANCE);
  t.is(short(0, 100), 0);
  t.is(short(9.9, 40), 0);
  t.is(short(10, 24), 40);
  t.is(short(0, 14), 50);
  t.is(short(30, 500), 1, 'waiting tasks count although some memory is free');
  t.is(short(30, 600), 0, 'but not while half of it is free');
});

test('a short burst of waits is memory pressure only if memory is scarce', (t) => {
  // A node with 256 MB reported these averages and 91 MB after it had restored an idle job of 9 MB.
  const burst = { somePercent: 10.75, minutePercent: 3.16, freeMB: 91, protectedMB: 40, totalMB: 212 };
  const short = (changes) => shortMemory({ ...burst, ...changes }, BALANCE);
  t.is(short({}), 0);
  t.is(short({ freeMB: 60 }), 1, "most of the free memory is the agent's cache");
  t.is(short({ freeMB: 60, protectedMB: 0 }), 0);
  t.is(short({ freeMB: 400, totalMB: 8192 }), 112, 'less than a sixteenth is free');
  t.is(short({ minutePercent: 10 }), 1, 'the waits continue');
  t.is(short({ somePercent: 2, minutePercent: 30 }), 0, 'the waits have ended');
});
