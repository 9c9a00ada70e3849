import test from 'ava';
import { playMosix, playPlumpos } from '#runtime/policy/balance/simulator/play.ts';
import { allOnOne, SCENARIOS } from '#runtime/policy/balance/simulator/scenarios.ts';
import type { Scenario } from '#runtime/policy/balance/simulator/scenario.ts';
import { SimCpu } from '#runtime/policy/balance/simulator/sim-cpu.ts';
import { SimJob } from '#runtime/policy/balance/simulator/sim-job.ts';
import type { SimResult } from '#runtime/policy/balance/simulator/sim-result.ts';

const shipped = (name: string) => (SCENARIOS[name] as () => Scenario)();
const text = (name: string, result: SimResult) => `${name}: ${JSON.stringify(result)}`;

test('the same seed gives the same run, and another seed a different one', (t) => {
  const first = playPlumpos(allOnOne(14, 56), 7);
  t.deepEqual(playPlumpos(allOnOne(14, 56), 7), first);
  t.notDeepEqual(playPlumpos(allOnOne(14, 56), 8), first);
});

test('14 members balance 56 jobs within 15 seconds, with almost no extra migrations and faster than MOSIX', (t) => {
  for (const seed of [1, 2, 3]) {
    const ours = playPlumpos(allOnOne(14, 56), seed);
    const mosix = playMosix(allOnOne(14, 56), seed);
    t.log(text('plumpos', ours));
    t.log(text('mosix', mosix));
    t.true((ours.convergence_s ?? 999) <= 15);
    t.true(ours.moves <= 1.1 * (ours.min_moves ?? 0));
    t.true(ours.max_hops <= 2);
    t.true((ours.convergence_s ?? 999) < (mosix.convergence_s ?? 999) && ours.moves < mosix.moves);
  }
});

test('doubling the cluster raises the convergence time by at most half, and traffic stays bounded', (t) => {
  const sizes = [100, 200, 400];
  const times = sizes.map((nodes) => {
    const run = playPlumpos(allOnOne(nodes, 4 * nodes), 1);
    t.log(text(`${nodes}`, run));
    t.true(run.max_hops <= 2);
    t.true(run.worst_sent_per_s <= 8000 && run.worst_received_per_s <= 8000);
    t.true(run.moves <= 1.1 * (run.min_moves ?? 0));
    return run.convergence_s ?? 9999;
  });
  for (let i = 1; i < sizes.length; i++) {
    const doublings = Math.log2((sizes[i] ?? 0) / (sizes[i - 1] ?? 0));
    t.true((times[i] ?? 0) <= 1.5 ** doublings * (times[i - 1] ?? 0), times.join(' '));
  }
});

test('under changing load no job bounces, and no member stays idle while others are overloaded', (t) => {
  const mix = playPlumpos({ ...shipped('mix'), seconds: 600 }, 1);
  t.log(text('mix', mix));
  t.true(mix.most_moves_in_a_minute <= 2);
  t.true(mix.idle_s <= 2 + mix.slowest_move_s);
});

test('the cluster converges although two members lie', (t) => {
  const liar = playPlumpos(shipped('liar'), 1);
  t.log(text('liar', liar));
  t.true(liar.convergence_s !== null);
});

test('members of mixed speeds converge with almost no extra migrations', (t) => {
  const mixed = playPlumpos(shipped('mixed'), 1);
  t.log(text('mixed', mixed));
  t.true((mixed.convergence_s ?? 999) < 40);
  t.true(mixed.moves <= 1.1 * (mixed.min_moves ?? 0));
});

test('a rolling reboot loses no job, and each rebooted member gets work at once', (t) => {
  const reboot = playPlumpos(shipped('reboot'), 1);
  t.log(text('reboot', reboot));
  t.is(reboot.lost, 0);
  t.true(reboot.idle_s <= 2 + reboot.slowest_move_s);
});

test('a burst of starts needs less than half the migrations of MOSIX', (t) => {
  const flash = playPlumpos(shipped('flash'), 1);
  const mosix = playMosix(shipped('flash'), 1);
  t.log(text('flash', flash));
  t.log(text('mosix', mosix));
  t.true(flash.moves < mosix.moves / 2);
  t.true(flash.idle_s <= 2 + flash.slowest_move_s);
});

test('in the evening scenario no job bounces, slowdown is low, and at most two jobs are lost', (t) => {
  const evening = playPlumpos(shipped('evening'), 1);
  t.log(text('evening', evening));
  t.true(evening.most_moves_in_a_minute <= 2);
  t.true(evening.lost <= 2);
  t.true((evening.slowdown ?? 9) < 1.1);
});

test('on unequal PCs, migrations end a batch sooner than a queue alone could', (t) => {
  // With one slot per PC and no migration, the slowest PC ends its last job at 606.5 s and at 125.3 s.
  t.true((playPlumpos(shipped('batch'), 1).makespan_s ?? 999) < 570);
  t.true((playPlumpos(shipped('tail'), 1).makespan_s ?? 999) < 110);
});

test('a job that is nearly done, judging by its predecessors, is not migrated', (t) => {
  const { members, jobs, ...batch } = shipped('batch');
  const [fast, , , slow] = members;
  const [group] = jobs;
  if (fast === undefined || slow === undefined || group === undefined) throw new Error('the scenario has changed');
  // The fast PC runs out of jobs when the slow one has 10 s left, which is less than a migration takes.
  const pair = { members: [fast, { ...slow, speed: 4800 }], jobs: [{ ...group, count: 6 }] };
  t.like(playPlumpos({ ...batch, ...pair, move: { fixedS: 15, linkMBs: 100 } }, 1), { moves: 0, finished: 6 });
});

test('simulated CPUs are shared evenly, and a job ends when it has received its CPU time', (t) => {
  const cpu = new SimCpu(1, 20_000);
  const job = (id: number, wholeS: number) => new SimJob(id, 0, { weight: 100, memoryMB: 1, wholeS });
  const [a, b] = [job(1, 10), job(2, 4)];
  cpu.add(a, 0);
  t.is(cpu.nextEnd(0)?.ms, 5000);
  cpu.add(b, 1000);
  t.deepEqual([cpu.nextEnd(1000)?.job.id, cpu.nextEnd(1000)?.ms], [2, 4000]);
  cpu.remove(b, 5000);
  t.is(b.leftS, 0);
  t.is(cpu.nextEnd(5000)?.ms, 2000);
});

for (const loss of [0, 0.02])
  test(`members with 16 CPUs leak no slot in a long sweep, when ${100 * loss} % of the datagrams are lost`, (t) => {
    const { members, jobs, ...batch } = shipped('batch');
    const scenario = {
      ...batch,
      members: [{ ...members[0], count: 4, cpus: 16 }],
      jobs: [{ ...jobs[0], count: 1500, cpuS: [0.5, 2] }],
      loss,
      seconds: 100,
    };
    for (const seed of [1, 2, 3]) t.is(playPlumpos(scenario, seed).finished, 1500);
  });
