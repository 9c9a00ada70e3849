// `plumpos bench sweep`: compares many short jobs on unequal members with GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';

/** Home comes first. The members get the machine's CPUs in turn, so that even on two no CPU is overbooked. */
const SPEEDS = [0.45, 0.4, 0.3, 0.25, 0.15, 0.2];
const TRIAL_ROUNDS = 10_000_000;

const values = await parseBenchOptions({
  name: 'sweep',
  summary: 'compare one-second jobs on six unequal members with GNU parallel',
  options: { jobs: { type: 'integer', min: 1, default: 60, help: 'number of jobs' }, runs: RUNS_OPTION },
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
await compare(values.runs, {
  what: `${values.jobs} one-second jobs on six unequal members, cold, against GNU parallel`,
  unit: 's',
  goal: '≤ 0.95',
  ours: () => heads.coolDown().then(() => secondsOf('jobs', roundsPerSecond, values.jobs)),
  peer: () => secondsOf('parallel', roundsPerSecond, values.jobs),
});
const total = SPEEDS.reduce((sum, speed) => sum + speed);
console.log(`\nWithout any overhead or idle CPU: ${((values.jobs * (SPEEDS[0] ?? 0)) / total).toFixed(1)} s`);

async function secondsOf(part: string, rounds: number, count: number): Promise<number> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  return Number(await heads.as(home.name, `sh bench/makespan.sh ${part} ${rounds} ${count} ${addresses}`));
}
