import test from 'ava';
import { Balancer } from '#runtime/policy/balance/core/balancer.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';
import { readScenario } from '#runtime/policy/balance/simulator/scenario-file.ts';
import type { SimMember } from '#runtime/policy/balance/simulator/sim-member.ts';
import { Simulation } from '#runtime/policy/balance/simulator/simulation.ts';

const SMT = { cpus: 8, cores: 4, speed: 6000 };
const LONG = [5000, 5000];

/** Runs a scenario file and returns its members at the end. */
function play(members: readonly object[], jobs: readonly object[], { seed = 1, seconds = 60 } = {}) {
  const scenario = readScenario(
    JSON.stringify({ members, jobs, move: { fixedS: 0.3, linkMBs: 100 }, seconds }),
    'test',
  );
  const hosts: SimMember[] = [];
  const { moves, makespan_s: makespanS } = new Simulation(
    scenario,
    (deps) => (hosts.push(deps.host as SimMember), new Balancer({ ...deps, settings: BALANCE })),
    seed,
  ).run();
  return { moves, makespanS, hosts, counts: hosts.map((host) => host.jobCount()) };
}

for (const count of [8, 20])
  for (const fromS of [0, 15])
    test(`${count} jobs that are queued at ${fromS} s on five PCs with 4 cores and 8 threads share no core`, (t) => {
      for (const seed of [1, 2, 3]) {
        const jobs = [{ count, fromS, cpuS: LONG, placed: true }];
        const { counts, moves } = play([{ ...SMT, count: 5 }], jobs, { seed, seconds: 25 });
        t.is(Math.max(...counts), 4, counts.join(' '));
        t.is(
          counts.reduce((sum, jobsHere) => sum + jobsHere),
          count,
        );
        t.is(moves, 0);
      }
    });

for (const count of [5, 8, 20])
  test(`${count} jobs that start on one of five PCs with 4 cores and 8 threads end up sharing no core`, (t) => {
    for (const seed of [1, 2, 3]) {
      const { counts, moves } = play([{ ...SMT, count: 5 }], [{ count, cpuS: LONG }], { seed });
      t.true(Math.max(...counts) <= 4, counts.join(' '));
      t.true(moves <= count, `${moves} moves`);
    }
  });

test('jobs with --now and jobs of several homes take free cores first', (t) => {
  const jobs = { fromS: 15, cpuS: LONG, placed: true };
  for (const groups of [[{ ...jobs, count: 8, now: true }], [1, 2, 3].map((home) => ({ ...jobs, count: 6, home }))])
    t.true(Math.max(...play([{ ...SMT, count: 5 }], groups, { seconds: 16 }).counts) <= 4);
});

test('once all cores are busy, queued jobs take the second threads', (t) => {
  const jobs = [{ count: 30, fromS: 15, cpuS: LONG, placed: true }];
  t.deepEqual(play([{ ...SMT, count: 3 }], jobs, { seconds: 16 }).counts, [8, 8, 8]);
});

for (const placed of [true, false]) {
  const counts = (members: readonly object[], count: number) =>
    play(members, [{ count, fromS: 10, cpuS: LONG, placed }]).counts;

  test(`a second thread is used before a core only if that core is much slower (placed: ${placed})`, (t) => {
    t.deepEqual(counts([SMT, { cpus: 4, speed: 2000 }], 8), [8, 0]);
    t.deepEqual(counts([SMT, { cpus: 4, speed: 5800 }], 8), [4, 4]);
  });

  test(`fast cores are used before efficiency cores, and those before threads (placed: ${placed})`, (t) => {
    const hybrid = { count: 2, cpus: 8, cores: 6, slowCores: 4, speed: 6000 };
    t.deepEqual(counts([hybrid], 4), [2, 2]);
    t.deepEqual(counts([hybrid], 12), [6, 6]);
  });
}

test('jobs that share cores take longer', (t) => {
  const seconds = (count: number) =>
    play([{ ...SMT, speed: 5000, coreSpeed: 8000 }], [{ count, cpuS: [8, 8] }]).makespanS;
  t.deepEqual([seconds(4), seconds(8)], [10, 16]);
});

test('a job leaves a laptop that gets hot, and the laptop recovers its speed when it has cooled', (t) => {
  const members = [{ speed: 12_000, throttle: { afterS: 20, percent: 50 } }, {}];
  const after = (seconds: number) => play(members, [{ fromS: 5, cpuS: LONG, placed: true }], { seconds });
  t.deepEqual(after(20).counts, [1, 0]);
  t.deepEqual(after(70).counts, [0, 1]);
  const { hosts } = play(members, [{ fromS: 5, cpuS: [60, 60], placed: true }], { seconds: 600 });
  t.is(hosts[0]?.speed(), 12_000);
});

test('impossible hardware in a scenario file is refused', (t) => {
  const read = (member: object) => () => readScenario(JSON.stringify({ members: [member], jobs: [] }), 'room.json');
  t.throws(read({ cpus: 2, cores: 4 }), { message: /room.json:1: members\[0\].cores: 4 cores need/ });
  t.throws(read({ cpus: 6, cores: 4 }), { message: /cannot be divided/ });
  t.throws(read({ cpus: 4, slowCores: 4 }), { message: /performance core/ });
  t.throws(read({ ...SMT, coreSpeed: 13_000 }), { message: /from 6000 to 12000/ });
});
