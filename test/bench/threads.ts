// `plumpos bench threads`: compares a sweep of a multi-threaded program with GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { fraction, wholeNumber } from '#builder/lab/room/per-name.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { CAN_RUN_NATIVE } from '../helpers/lab/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { memberShares } from './threads/member-shares.ts';
import { unpackPackages } from './unpack-packages.ts';

/** Both tools run at this nice value, as in `bench sweep`. compress.sh gives it to the jobs that ssh starts. */
const NICE = 10;

const values = await parseBenchOptions({
  name: 'threads',
  summary: 'compare a sweep of multi-threaded xz jobs with GNU parallel and its best -j',
  options: {
    // Up to 0.5, one thread uses all of a member's CPU time. Above that, the members overbook a machine with two CPUs.
    speeds: { type: 'string', value: 'F,F', default: '1,0.8', help: 'speeds of home and the host, each with two CPUs' },
    'peer-jobs': { type: 'string', value: 'N,…', default: '1,2,3', help: "the values of parallel's -j to try" },
    runs: { ...RUNS_OPTION, default: 1 },
  },
  check({ speeds, 'peer-jobs': peerJobs }) {
    if (speeds.split(',').length !== 2 || !speeds.split(',').every(fraction))
      throw new PlumpError('PLUMP_USAGE', `--speeds takes two fractions above 0 and up to 1, not '${speeds}'`);
    if (!peerJobs.split(',').every(wholeNumber(1)))
      throw new PlumpError('PLUMP_USAGE', `--peer-jobs takes whole numbers from 1, not '${peerJobs}'`);
  },
});
const speeds = values.speeds.split(',');
const peerJobs = values['peer-jobs'].split(',');
const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });

const up = ['--cpus', 'head=2', '--cpus', 'head2=2'];
await using heads = await HeadsLab.open(speeds.length, { native: true, balanced: true, up });
const { lab, home, hosts } = heads;
const names = [home, ...hosts].map(({ name }) => name);
await unpackPackages(lab, names, ['xz-utils']);
await heads.copyFixtures(home, ['compress.sh']);
await heads.write(home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
await heads.setUpSsh();
await secondsOf('prepare');
for (const [k, name] of names.entries()) await lab.ok('speed', `${speeds[k]}`, name);
// The native lab tells each member its speed.
if (!CAN_RUN_NATIVE) await Promise.all(names.map((name) => lab.on(name, 'plumpos', 'tune')));

const columns = names.map((name, k) => `${name} at ${speeds[k]}`).join(' | ');
console.log(`| Sweep | Seconds | CPU seconds of the jobs | ${columns} |\n|---|---|---|---|---|`);
const seconds = new Map(['batch', ...peerJobs].map((part) => [part, [] as number[]]));
for (let run = 0; run < values.runs; run++) {
  await heads.coolDown();
  for (const [part, times] of seconds) times.push(await measure(part));
}
const total = (part: string) => (seconds.get(part) ?? []).reduce((sum, time) => sum + time);
const best = peerJobs.reduce((a, b) => (total(b) < total(a) ? b : a));

console.log();
printHeader();
const what = `48 runs of xz -T0 on two members with two CPUs, cold, against GNU parallel with its best setting, -j ${best}`;
const pairs = (seconds.get('batch') ?? []).map((ours, run) => [ours, seconds.get(best)?.[run] ?? 0] as const);
printPairs({ what, unit: 's', goal: '≤ 1.05' }, pairs);

/** Runs one sweep, prints how the members have shared it, and returns its seconds. */
async function measure(part: string): Promise<number> {
  const lastEvent = (await lab.events(home.name)).at(-1)?.seq;
  const cpuBefore = await Promise.all(names.map(cpuSecondsOf));
  const time = await secondsOf(part);
  const cpuAfter = await Promise.all(names.map(cpuSecondsOf));
  const moves = (await lab.events(home.name, lastEvent)).filter(({ type }) => type === 'job.moved');
  const targets = moves.map(({ fields }) => String(fields['to']));
  const shares = memberShares(await heads.as(home.name, 'cat bench/joblog'), [home, ...hosts], targets);
  const jobsCpu = totalSeconds(await heads.as(home.name, 'cat bench/times'));
  const title = part === 'batch' ? 'plumpos batch' : `parallel -j ${part}`;
  const cells = shares.map((text, k) => `${text}, ${((cpuAfter[k] ?? 0) - (cpuBefore[k] ?? 0)).toFixed(1)} s of CPU`);
  console.log(`| ${title} | ${time.toFixed(1)} | ${jobsCpu.toFixed(1)} | ${cells.join(' | ')} |`);
  return time;
}

/** The CPU time that all processes of a member have used. */
async function cpuSecondsOf(name: string): Promise<number> {
  return Number(await lab.on(name, 'awk', '/^usage_usec/ { print $2 }', '/sys/fs/cgroup/cpu.stat')) / 1e6;
}

/** Adds up the output of the shell's `times`, such as 0m1.25s. */
function totalSeconds(times: string): number {
  const matches = [...times.matchAll(/(\d+)m([\d.]+)s/g)];
  return matches.reduce((sum, [, minutes, rest]) => sum + 60 * Number(minutes) + Number(rest), 0);
}

async function secondsOf(part: string): Promise<number> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  return Number(await heads.as(home.name, `nice -n ${NICE} sh bench/compress.sh ${part} ${addresses}`));
}
