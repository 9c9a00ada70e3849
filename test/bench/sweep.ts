// `plumpos bench sweep`: compares many short jobs on unequal members with GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';

/** Home comes first. The members get the machine's CPUs in turn, so that even on two no CPU is overbooked. */
const SPEEDS = [0.45, 0.4, 0.3, 0.25, 0.15, 0.2];
/** Both tools run at this nice value. It stands in for the CPU weight of PlumpOS's services, which the lab lacks. */
const NICE = 10;
const TRIAL_ROUNDS = 10_000_000;

const values = await parseBenchOptions({
  name: 'sweep',
  summary: 'compare jobs of 1 s and of 0.1 s on six unequal members with GNU parallel',
  options: {
    jobs: { type: 'integer', min: 1, default: 60, help: 'number of jobs of 1 s' },
    'short-jobs': { type: 'integer', min: 1, default: 150, help: 'number of jobs of 0.1 s' },
    runs: RUNS_OPTION,
  },
});
const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });

await using heads = await HeadsLab.open(SPEEDS.length, { native: true, balanced: true, hostMB: 768 });
const { lab, home, hosts } = heads;
await heads.copyFixtures(home, ['makespan.sh']);
await heads.write(home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
await heads.setUpSsh();
await secondsOf('connect', 0, 0);
for (const [k, { name }] of [home, ...hosts].entries()) await lab.ok('speed', `${SPEEDS[k]}`, name);
// The native lab tells each member its speed.
if (!CAN_RUN_NATIVE) await Promise.all([home, ...hosts].map(({ name }) => lab.on(name, 'plumpos', 'tune')));
const roundsPerSecond = Math.round(TRIAL_ROUNDS / (await secondsOf('alone', TRIAL_ROUNDS, 1)));

printHeader();
const sweeps = [
  { count: values.jobs, seconds: 1, goal: '≤ 0.97' },
  { count: values['short-jobs'], seconds: 0.1, goal: '≤ 0.5' },
];
for (const { count, seconds, goal } of sweeps) {
  const rounds = Math.round(seconds * roundsPerSecond);
  await compare(values.runs, {
    what: `${count} jobs of ${seconds} s on six unequal members, warm, against GNU parallel`,
    unit: 's',
    goal,
    ours: () => secondsOf('jobs', rounds, count),
    peer: () => secondsOf('parallel', rounds, count),
  });
}
const floors = sweeps.map(({ count, seconds }) => `${(seconds * shortestTime(count)).toFixed(1)} s`);
console.log(`\nThe best schedules without any overhead take ${floors.join(' and ')}.`);

/** Returns the shortest time for whole jobs, as a multiple of one job's time at home. */
function shortestTime(count: number): number {
  const [homeSpeed = 0] = SPEEDS;
  const ends = SPEEDS.flatMap((speed) => Array.from({ length: count }, (_, k) => ((k + 1) * homeSpeed) / speed));
  return ends.toSorted((a, b) => a - b)[count - 1] ?? 0;
}

async function secondsOf(part: string, rounds: number, count: number): Promise<number> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  return Number(
    await heads.as(home.name, `nice -n ${NICE} sh bench/makespan.sh ${part} ${rounds} ${count} ${addresses}`),
  );
}
