// `plumpos bench threads`: compares a sweep of a multi-threaded program with GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { unpackPackages } from './unpack-packages.ts';

/** Home comes first. Each member has two CPUs, and together they do not overbook a machine with two. */
const SPEEDS = [0.5, 0.4];
const PEER_JOBS = ['1', '2', '3'];

const values = await parseBenchOptions({
  name: 'threads',
  summary: 'compare a sweep of multi-threaded xz jobs with GNU parallel, with its default and its best -j',
  options: { runs: { ...RUNS_OPTION, default: 1 } },
});
const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });

const up = ['--cpus', 'head=2', '--cpus', 'head2=2'];
await using heads = await HeadsLab.open(SPEEDS.length, { native: true, balanced: true, up });
const { lab, home, hosts } = heads;
const names = [home, ...hosts].map(({ name }) => name);
await unpackPackages(lab, names, ['xz-utils']);
await heads.copyFixtures(home, ['compress.sh']);
await heads.write(home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
await heads.setUpSsh();
await secondsOf('prepare');
for (const [k, name] of names.entries()) await lab.ok('speed', `${SPEEDS[k]}`, name);
// The native lab tells each member its speed.
if (!CAN_RUN_NATIVE) await Promise.all(names.map((name) => lab.on(name, 'plumpos', 'tune')));

const seconds = new Map(['batch', 'default', ...PEER_JOBS].map((part) => [part, [] as number[]]));
for (let run = 0; run < values.runs; run++) {
  await heads.coolDown();
  for (const [part, times] of seconds) times.push(await secondsOf(part));
}
const total = (part: string) => (seconds.get(part) ?? []).reduce((sum, time) => sum + time);
const best = PEER_JOBS.reduce((a, b) => (total(b) < total(a) ? b : a));

printHeader();
printRow('default', 'its defaults', 'none');
printRow(best, `its best setting, -j ${best}`, '≤ 1.1');

function printRow(part: string, setting: string, goal: string): void {
  const what = `16 runs of xz -T0 on two members with two CPUs, cold, against GNU parallel with ${setting}`;
  const pairs = (seconds.get('batch') ?? []).map((ours, run) => [ours, seconds.get(part)?.[run] ?? 0] as const);
  printPairs({ what, unit: 's', goal }, pairs);
}

async function secondsOf(part: string): Promise<number> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  return Number(await heads.as(home.name, `sh bench/compress.sh ${part} ${addresses}`));
}
