// Compares PlumpOS with GNU parallel on unequal PCs: a batch of short jobs, and one long job per CPU.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import { CAN_RUN_NATIVE } from '../../helpers/lab/lab.ts';
import { HeadsLab } from '../heads-lab.ts';
import { hostText } from '../host-text.ts';
import { AgentCpu } from './agent-cpu.ts';

/** The heads get the machine's CPUs in turn, so that even on two no CPU is overbooked. */
const DEFAULT_SPEEDS = [0.6, 0.4, 0.3];
const HEAD_MB = 1024;
const BATCH_JOBS_PER_PC = 4;
/** The number of jobs with which the agents' CPU use is measured. */
const QUEUED_JOBS = 24;
/** The intended durations of one loop at home, calibrated by a trial run. */
const SHORT_S = 10;
const LONG_S = 34;
/** The trial must last several seconds: with half a second, the calibration varies by a factor of two. */
const TRIAL_ROUNDS = CAN_RUN_NATIVE ? 40_000_000 : 2_000_000;
/** The agents' CPU use with a full queue is measured for this long, once the first jobs run. */
const SETTLE_MS = 12_000;
const WATCH_MS = 15_000;

/** Runs both tools in turn on the same heads. GNU parallel gets one slot on each, over open ssh connections. */
export async function makespan(given: readonly number[]): Promise<void> {
  const speeds = given.length === 0 ? DEFAULT_SPEEDS : given;
  if (speeds.length < 2 || !speeds.every((speed) => speed > 0 && speed <= 1))
    throw new Error('--speeds takes two or more numbers above 0 and up to 1');
  const pcs = speeds.length;
  const batchJobs = BATCH_JOBS_PER_PC * pcs;
  console.error(`starting ${pcs} heads`);
  await using headsLab = await HeadsLab.open(pcs, { native: true, hostMB: HEAD_MB, balanced: true });
  console.error('setting up ssh');
  const agents = await prepare(headsLab, speeds);
  const trial = Number(await run(headsLab, 'alone', TRIAL_ROUNDS, 1));
  const rounds = (seconds: number) => Math.round((TRIAL_ROUNDS / trial) * seconds);
  const ours = async (what: string, seconds: number, count: number) => {
    const before = (await moves(headsLab)).length;
    const took = Number(await run(headsLab, 'jobs', rounds(seconds), count));
    const made = (await moves(headsLab)).slice(before);
    const list = made.map(({ from, to, totalMs }) => `${from} to ${to} in ${(totalMs / 1000).toFixed(1)} s`);
    row(`${what}: \`plumpos run\``, `${took.toFixed(1)} s; moves: ${list.join(', ') || 'none'}`);
    return took;
  };
  const theirs = async (what: string, seconds: number, count: number) => {
    const took = Number(await run(headsLab, 'parallel', rounds(seconds), count));
    row(`${what}: \`parallel --sshlogin\``, `${took.toFixed(1)} s`);
    return took;
  };

  console.log('| measured | value | aim |\n|---|---|---|');
  row('host', hostText(CAN_RUN_NATIVE ? 'native lab' : undefined));
  const batch = `${batchJobs} short loops`;
  const [theirBatch, idle] = await agents.during(() => theirs(batch, SHORT_S, batchJobs));
  const [ourBatch, starting] = await agents.during(() => ours(batch, SHORT_S, batchJobs));
  row(`${batch}: ours ÷ parallel`, (ourBatch / theirBatch).toFixed(2), '≤ 1.05');
  const ourTail = await ours('one long loop per PC', LONG_S, pcs);
  const theirTail = await theirs('one long loop per PC', LONG_S, pcs);
  row('one long loop per PC: parallel ÷ ours', (theirTail / ourTail).toFixed(2), '≥ 1.15');
  row('the long loops under parallel', (await headsLab.as('head', 'tail -n +2 bench/joblog | cut -f4 | xargs')).trim());
  row('agent CPU without jobs, while parallel runs', percents(idle));
  row(`agent CPU during the ${batch}`, percents(starting));
  const queued = await withFullQueue(headsLab, agents);
  row(`agent CPU with ${QUEUED_JOBS} long jobs`, percents(queued));
  row(
    'most points above the CPU without jobs',
    Math.max(...queued.map((use, k) => use - (idle[k] ?? 0))).toFixed(1),
    '≤ 5',
  );
}

/** Sets the heads up at full speed, and then slows them down. */
async function prepare(headsLab: HeadsLab, speeds: readonly number[]): Promise<AgentCpu> {
  const { lab, home, hosts } = headsLab;
  const names = [home, ...hosts].map(({ name }) => name);
  const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });
  await headsLab.copyFixtures(home, ['makespan.sh']);
  await headsLab.write(home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
  await headsLab.setUpSsh();
  await run(headsLab, 'connect', 0, 0);
  const agents = await AgentCpu.of(lab, names);
  console.error('slowing the heads down and measuring their speeds');
  for (const [k, name] of names.entries()) await lab.ok('speed', `${speeds[k]}`, name);
  // The native lab tells each member its speed.
  if (!CAN_RUN_NATIVE) await Promise.all(names.map((name) => lab.on(name, 'plumpos', 'tune')));
  return agents;
}

function run(headsLab: HeadsLab, part: string, rounds: number, count: number): Promise<string> {
  const addresses = headsLab.hosts.map(({ address }) => address).join(' ');
  return headsLab.as(headsLab.home.name, `sh bench/makespan.sh ${part} ${rounds} ${count} ${addresses}`);
}

async function moves({ lab, home }: HeadsLab): Promise<readonly MoveReport[]> {
  return (await lab.answer(home.name, '/v1/moves')) as MoveReport[];
}

/** Returns the agents' CPU use while jobs that do not end fill all CPUs and the queue. */
async function withFullQueue(headsLab: HeadsLab, agents: AgentCpu): Promise<number[]> {
  const { lab, home } = headsLab;
  const endless = "setsid plumpos run awk 'BEGIN { for (;;); }' >/dev/null 2>&1 & echo $!";
  const pids = await headsLab.as(home.name, `for i in $(seq ${QUEUED_JOBS}); do ${endless}; done | xargs`);
  await lab.pause(SETTLE_MS);
  const [, use] = await agents.during(() => lab.pause(WATCH_MS));
  await headsLab.as(home.name, `kill ${pids}`);
  return use;
}

function percents(values: readonly number[]): string {
  return values.map((value) => `${value.toFixed(1)} %`).join(', ');
}

function row(what: string, value: string, goal = ''): void {
  console.log(`| ${what} | ${value} | ${goal} |`);
}
