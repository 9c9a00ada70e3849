import test from 'ava';
import { messageBytes, type LoadMessage } from '#runtime/common/model/member/load-message.ts';
import { OPEN_KNOBS } from '#runtime/policy/balance/core/knobs.ts';
import type { StartPlace } from '#runtime/policy/balance/core/queue/starter.ts';
import { BalanceRoom, jobFacts } from '../../../../helpers/policy/balance-room.ts';

function clusterWith(counts: readonly number[]): BalanceRoom {
  const cluster = new BalanceRoom(counts.length);
  let id = 0;
  for (const [handle, count] of counts.entries())
    for (let i = 0; i < count; i++) cluster.at(handle).jobs.push(jobFacts(id++, { home: handle }));
  return cluster;
}

test('twelve jobs on one of three members spread evenly, and none migrates twice', (t) => {
  const cluster = clusterWith([12, 0, 0]);
  cluster.clock.pass(15_000);
  t.deepEqual(cluster.counts(), [4, 4, 4]);
  t.is(cluster.moves.length, 8);
});

test('no job migrates in a balanced cluster', (t) => {
  const cluster = clusterWith([4, 4, 5, 4]);
  cluster.clock.pass(120_000);
  t.deepEqual(cluster.moves, []);
});

test('members with faster or more CPUs get more jobs', (t) => {
  const cluster = clusterWith([24, 0, 0]);
  cluster.at(1).speed = 20_000;
  cluster.at(2).cpus = 3;
  cluster.clock.pass(40_000);
  t.deepEqual(cluster.counts(), [4, 8, 12]);
});

test('a quiet member does not gossip or exchange jobs for load, but still evicts under memory pressure', (t) => {
  const cluster = clusterWith([6, 0, 0]);
  cluster.at(1).balancer.setKnobs({ ...OPEN_KNOBS, quiet: true });
  cluster.clock.pass(30_000);
  t.deepEqual(cluster.counts(), [3, 0, 3]);
  t.deepEqual(
    cluster.at(1).sent.filter(({ kind }) => kind === 'push' || kind === 'pull'),
    [],
  );
  cluster.at(0).balancer.setKnobs({ ...OPEN_KNOBS, quiet: true });
  cluster.at(2).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
  const moved = cluster.moves.length;
  cluster.clock.pass(30_000);
  t.is(cluster.moves.length, moved);
  cluster.at(2).balancer.setKnobs(OPEN_KNOBS);
  cluster.at(0).shortMB = 100;
  cluster.clock.pass(30_000);
  t.true(cluster.moves.length > moved, 'memory pressure overrides quiet');
});

test('stay, lstay and block prevent migrations for load', (t) => {
  const stays = clusterWith([6, 0]);
  stays.at(0).balancer.setKnobs({ ...OPEN_KNOBS, stay: true });
  const blocks = clusterWith([6, 0]);
  blocks.at(1).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
  const own = clusterWith([4, 0]);
  own.at(0).jobs.push(jobFacts(10, { home: 1 }), jobFacts(11, { home: 1 }));
  own.at(0).balancer.setKnobs({ ...OPEN_KNOBS, lstay: true });
  for (const cluster of [stays, blocks, own]) cluster.clock.pass(30_000);
  t.deepEqual(stays.moves, []);
  t.deepEqual(blocks.moves, []);
  t.deepEqual(own.moves.toSorted(), ['10: 0 → 1', '11: 0 → 1'], 'under lstay only guests leave');
});

test('a leaving member offloads all its jobs and accepts none', (t) => {
  const cluster = clusterWith([1, 6, 1]);
  cluster.at(1).balancer.setLeaving(true);
  cluster.clock.pass(20_000);
  t.deepEqual(cluster.counts(), [4, 0, 4]);
});

test('a process tree that wants four CPUs counts as four jobs', (t) => {
  const cluster = new BalanceRoom(2);
  cluster.at(0).jobs.push(jobFacts(1, { weight: 400 }), ...[2, 3, 4, 5].map((id) => jobFacts(id)));
  cluster.clock.pass(30_000);
  const weights = cluster.members.map((member) => member.jobs.reduce((sum, job) => sum + job.weight, 0));
  t.deepEqual(weights, [400, 400]);
});

test('a job that is too heavy or too large for every target does not hold up other jobs', (t) => {
  const heavy = new BalanceRoom(3);
  heavy.at(0).cpus = 4;
  heavy.at(0).jobs.push(jobFacts(1, { weight: 400 }), ...[2, 3, 4, 5].map((id) => jobFacts(id)));
  const large = new BalanceRoom(2);
  large.at(1).memoryMB = 1024;
  large.at(0).jobs.push(jobFacts(1, { needMB: 3000, startedMs: -90_000 }), jobFacts(2), jobFacts(3));
  for (const cluster of [heavy, large]) cluster.clock.pass(30_000);
  t.deepEqual(
    [heavy.counts(), large.counts()],
    [
      [3, 1, 1],
      [2, 1],
    ],
  );
});

test('a heavy job and a large job migrate to different members when none can take both', (t) => {
  const cluster = new BalanceRoom(3);
  const held = [3, 4, 5, 6, 7, 8].map((id) => jobFacts(id, { pinned: true }));
  cluster.at(0).jobs.push(jobFacts(1, { weight: 400 }), jobFacts(2, { memoryMB: 2000 }), ...held);
  cluster.at(0).cpus = 4;
  Object.assign(cluster.at(1), { cpus: 4, memoryMB: 512 });
  const others = [cluster.at(1), cluster.at(2)];
  for (const { balancer } of others) balancer.setKnobs({ ...OPEN_KNOBS, block: true });
  cluster.clock.pass(20_000);
  for (const { balancer } of others) balancer.setKnobs(OPEN_KNOBS);
  cluster.clock.pass(40_000);
  t.deepEqual(cluster.moves.toSorted(), ['1: 0 → 1', '2: 0 → 2']);
});

test('offers sized for small jobs do not suppress requests for large jobs', (t) => {
  const cluster = new BalanceRoom(14, { outgoing: 2, outgoingShare: 0, reserveMs: 10_000 });
  cluster.at(0).memoryMB = 20_000;
  for (let id = 0; id < 100; id++) cluster.at(0).jobs.push(jobFacts(id, { memoryMB: 100 }));
  cluster.clock.pass(120_000);
  t.true(cluster.at(0).jobs.length < 50, `${cluster.at(0).jobs.length} are left`);
});

test('a member with many pinned jobs does not keep another from offloading to an idle member', (t) => {
  const cluster = new BalanceRoom(3);
  cluster.at(2).jobs.push(...[1, 2, 3].map((id) => jobFacts(id, { pinned: true })));
  cluster.clock.pass(10_000);
  cluster.at(0).jobs.push(jobFacts(4), jobFacts(5));
  cluster.clock.pass(60_000);
  t.deepEqual(cluster.counts(), [1, 1, 3]);
});

test('load balancing continues under memory pressure when no job is large enough to evict', (t) => {
  const cluster = new BalanceRoom(2);
  cluster.at(0).jobs.push(...[1, 2, 3, 4, 5, 6].map((id) => jobFacts(id, { memoryMB: 4 })));
  cluster.at(0).shortMB = 1;
  cluster.clock.pass(30_000);
  t.deepEqual(cluster.counts(), [3, 3]);
});

test('a member that refuses because it knows a better target is not penalized', (t) => {
  const cluster = new BalanceRoom(3);
  cluster.at(1).jobs.push(jobFacts(1, { weight: 40, pinned: true }));
  cluster.clock.pass(10_000);
  cluster.at(0).jobs.push(jobFacts(2), jobFacts(3), jobFacts(4));
  for (let i = 0; i < 50; i++) {
    cluster.clock.pass(100);
    t.true(cluster.at(0).balancer.allows(1), `after ${i / 10} s`);
  }
});

test('a job too heavy for its blocking home does not keep other jobs from returning there', (t) => {
  const cluster = new BalanceRoom(2);
  cluster.at(0).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
  cluster.at(1).cpus = 2;
  cluster.at(1).jobs.push(jobFacts(1, { weight: 200 }), jobFacts(2));
  cluster.clock.pass(30_000);
  t.deepEqual(cluster.moves, ['2: 1 → 0']);
});

test('an idle CPU takes a surplus job even if it is somewhat slower or the gain is small', (t) => {
  const slower = clusterWith([2, 0]);
  slower.at(1).speed = 6000;
  const small = clusterWith([5, 0, 0]);
  small.at(0).cpus = 4;
  const slow = clusterWith([2, 0]);
  slow.at(1).speed = 5000;
  for (const cluster of [slower, small, slow]) cluster.clock.pass(120_000);
  t.deepEqual(slower.moves, ['0: 0 → 1']);
  t.is(small.moves.length, 1);
  t.deepEqual(slow.moves, [], 'a CPU of half the speed is no gain');
});

test('jobs that mostly wait for I/O do not migrate', (t) => {
  const cluster = new BalanceRoom(2);
  cluster.at(0).jobs.push(...[1, 2, 3, 4, 5, 6].map((id) => jobFacts(id, { weight: 20 })));
  cluster.clock.pass(30_000);
  t.deepEqual(cluster.moves, []);
});

test('a migration that does not pay off is not made', (t) => {
  const cluster = new BalanceRoom(2);
  for (let id = 0; id < 3; id++) cluster.at(0).jobs.push(jobFacts(id, { memoryMB: 1200, startedMs: 0 }));
  cluster.clock.pass(5000);
  t.deepEqual(cluster.moves, [], 'a 13 s transfer does not pay off for jobs that are seconds old');
  cluster.clock.pass(60_000);
  t.is(cluster.moves.length, 1, 'it pays off once the jobs are older');
});

test('the balancer obeys the mask of a job', (t) => {
  const cluster = new BalanceRoom(3);
  for (let id = 0; id < 6; id++) cluster.at(0).jobs.push(jobFacts(id, { mayBeOn: (member) => member !== 1 }));
  cluster.clock.pass(30_000);
  t.deepEqual(cluster.counts(), [3, 0, 3]);
});

test('memory pressure evicts the best-fitting guest regardless of load', (t) => {
  const cluster = clusterWith([0, 3, 3]);
  cluster.at(0).memoryMB = 256;
  cluster.at(0).jobs.push(jobFacts(20, { home: 1, memoryMB: 40 }), jobFacts(21, { home: 1, memoryMB: 150, ttyMs: 0 }));
  cluster.at(0).shortMB = 100;
  cluster.clock.pass(2000);
  cluster.at(0).shortMB = 0;
  cluster.clock.pass(5000);
  t.regex(cluster.moves[0] ?? '', /^21: 0/);
  t.is(cluster.moves.filter((move) => move.includes(': 0 →')).length, 1);
});

test('memory pressure evicts a guest at once, even after many failed requests for load', (t) => {
  for (let second = 60; second < 70; second++) {
    const cluster = clusterWith([0, 4, 4]);
    cluster.at(0).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
    cluster.clock.pass(1000 * second);
    t.deepEqual(cluster.moves, []);
    cluster.at(1).shortMB = 10;
    cluster.clock.pass(2500);
    t.is(cluster.moves.length, 1, `after ${second} s`);
  }
});

test('a blocking home takes its own job back from a host that is out of memory if no other member can', (t) => {
  const short = (others: number) => {
    const cluster = new BalanceRoom(2 + others);
    cluster.at(0).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
    cluster.at(1).jobs.push(jobFacts(1, { memoryMB: 200 }), jobFacts(2, { home: 1, memoryMB: 300 }));
    cluster.clock.pass(5000);
    cluster.at(1).shortMB = 100;
    return cluster;
  };
  const alone = short(0);
  alone.clock.pass(2000);
  t.deepEqual(alone.moves, ['1: 1 → 0'], 'a job of another home is not accepted');
  const three = short(1);
  three.clock.pass(2000);
  t.is(three.moves[0], '1: 1 → 2');
  const both = short(0);
  both.at(0).shortMB = 1;
  both.clock.pass(5000);
  t.deepEqual(both.moves, [], 'the home is under memory pressure itself');
});

test('a new job starts where it is slowed down least, and at home if all are equal', (t) => {
  const cluster = clusterWith([0, 0, 0]);
  for (const [handle, id] of [
    [0, 1],
    [0, 2],
    [1, 3],
  ] as const)
    cluster.at(handle).jobs.push(jobFacts(id, { pinned: true }));
  cluster.clock.pass(3000);
  const places: StartPlace[] = [];
  const job = { weight: 100, memoryMB: 16, mayBeOn: undefined };
  cluster.at(1).balancer.place(job, (place) => places.push(place));
  cluster.clock.pass(100);
  t.is(places[0]?.member, 2);
  t.truthy(cluster.at(2).balancer.arriving(1, places[0]?.seq ?? -1), 'the target holds a reservation');
  const even = clusterWith([0, 0, 0]);
  even.clock.pass(3000);
  even.at(1).balancer.place(job, (place) => places.push(place));
  t.deepEqual(places[1], { member: 1, seq: undefined }, 'no other member is asked');
});

test('simultaneous starts from several homes go to different members', (t) => {
  const cluster = clusterWith([1, 1, 1, 1, 0, 0, 0, 0]);
  cluster.clock.pass(5000);
  const places: number[] = [];
  for (let home = 0; home < 4; home++)
    cluster.at(home).balancer.place({ weight: 100, memoryMB: 16, mayBeOn: undefined }, ({ member, seq }) => {
      places.push(member);
      if (seq !== undefined) cluster.at(member).balancer.arriving(home, seq);
    });
  cluster.clock.pass(100);
  t.is(new Set(places).size, 4, places.join(' '));
});

test('simultaneous starts from one home are spread as if they had come one by one', (t) => {
  for (const cpus of [
    [2, 1, 1],
    [1, 1, 1],
    [2, 2, 1],
  ]) {
    const cluster = new BalanceRoom(cpus.length);
    for (const [handle, count] of cpus.entries()) cluster.at(handle).cpus = count;
    cluster.clock.pass(5000);
    const shares = cpus.map((count) => 2 * count);
    for (let id = shares.reduce((a, b) => a + b); id > 0; id--)
      cluster.at(0).balancer.place({ weight: 100, memoryMB: 16, mayBeOn: undefined }, ({ member }) => {
        cluster.at(member).jobs.push(jobFacts(id));
      });
    cluster.clock.pass(3);
    t.deepEqual(cluster.counts(), shares);
  }
});

test('balancing continues after a member dies, and an unknown reservation is refused', (t) => {
  const cluster = clusterWith([8, 0, 0]);
  cluster.clock.pass(1500);
  cluster.at(0).balancer.gone(2);
  t.is(cluster.at(2).balancer.arriving(0, 12_345), undefined);
  t.notThrows(() => cluster.clock.pass(5000));
});

test('every member stays within its byte budget, including the one on which all jobs started', (t) => {
  const cluster = clusterWith([400, ...Array.from({ length: 99 }, () => 0)]);
  cluster.clock.pass(20_000);
  const bytes = (sent: readonly LoadMessage[]) => sent.reduce((sum, message) => sum + messageBytes(message), 0);
  for (const member of cluster.members) t.true(bytes(member.sent) / 20 < 8000);
  t.true(bytes(cluster.at(0).sent) > 0);
});

test('a placement at home for lack of grants is marked as unsure', (t) => {
  const cluster = new BalanceRoom(2);
  cluster.at(0).jobs.push(...[1, 2].map((id) => jobFacts(id, { pinned: true })));
  const places: StartPlace[] = [];
  const place = () =>
    cluster
      .at(0)
      .balancer.place({ weight: 100, memoryMB: 16, mayBeOn: undefined }, (result) => void places.push(result));
  cluster.at(1).balancer.setKnobs({ ...OPEN_KNOBS, block: true });
  place();
  cluster.clock.pass(100);
  t.deepEqual(places, [{ member: 0, seq: undefined, unsure: true }]);
  cluster.at(1).balancer.setKnobs(OPEN_KNOBS);
  cluster.clock.pass(3000);
  place();
  cluster.clock.pass(100);
  t.is(places[1]?.member, 1);
});
