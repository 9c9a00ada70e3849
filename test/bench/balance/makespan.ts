// Compares the makespan of equal jobs on unequal PCs with the ideal and with GNU parallel.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import type { Head } from '../heads-lab.ts';
import { HeadsLab } from '../heads-lab.ts';
import { hostText } from '../host-text.ts';

/**
 * The speeds add up to less than two host CPUs, so each head gets its share. At 0.2, a Debian PC answers so late that
 * the others keep declaring it dead.
 */
const SPEEDS: Readonly<Record<string, number>> = { head: 0.6, head2: 0.45, head3: 0.35, head4: 0.3 };
const HEAD_MB = 1024;
const JOBS = 24;
/** The intended duration of one loop at home, calibrated by a trial run. */
const LOOP_S = 60;
/** The trial must last several seconds: with half a second, the calibration varies by a factor of two. */
const TRIAL_ROUNDS = 5_000_000;

/** Starts all jobs at once on one head and prints the makespan. GNU parallel gets one slot on each of the same PCs. */
export async function makespan(): Promise<void> {
  const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });
  const up = Object.entries(SPEEDS).flatMap(([name, speed]) => ['--speed', `${name}=${speed}`]);
  await using headsLab = await HeadsLab.open(Object.keys(SPEEDS).length, { hostMB: HEAD_MB, balanced: true, up });
  const heads = [headsLab.home, ...headsLab.hosts];
  for (const head of heads) await headsLab.copyFixtures(head, ['makespan.py']);
  await headsLab.write(headsLab.home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
  await headsLab.setUpSsh();
  // Measure the speeds again one at a time, because the first measurements competed with the other boots.
  for (const { name } of heads) await headsLab.lab.ok('exec', name, '--', 'plumpos', 'tune');

  const measured = async ({ name }: Head, part: string, rounds: number): Promise<number> => {
    const addresses = headsLab.hosts.map(({ address }) => address).join(' ');
    const text = await headsLab.as(name, `python3 bench/makespan.py ${part} ${rounds} ${JOBS} ${addresses}`);
    return JSON.parse(text) as number;
  };
  const onAll = (part: string, rounds: number) => Promise.all(heads.map((head) => measured(head, part, rounds)));

  await onAll('lay', TRIAL_ROUNDS);
  const [trial = 1] = await onAll('alone', TRIAL_ROUNDS);
  const rounds = Math.round((TRIAL_ROUNDS / trial) * LOOP_S);
  await onAll('lay', rounds);
  // Run on all heads at once, so that the host is as busy as in the runs that are compared.
  const alone = await onAll('alone', rounds);
  const ideal = JOBS / alone.reduce((sum, seconds) => sum + 1 / seconds, 0);

  console.log('| measured | value | aim |\n|---|---|---|');
  row('host', hostText());
  for (const [k, { name }] of heads.entries())
    row(`one loop on ${name} (\`--speed ${SPEEDS[name]}\`), all four at once`, `${alone[k]?.toFixed(1)} s`);
  row(`ideal for ${JOBS} of them`, `${ideal.toFixed(1)} s`);
  const ours = await measured(headsLab.home, 'jobs', rounds);
  row('`plumpos run`, all at once', `${ours.toFixed(1)} s`);
  row('share of the ideal', percent(ideal / ours), '≥ 95 %');
  const theirs = await measured(headsLab.home, 'parallel', rounds);
  row('`parallel --sshlogin`, a slot on each', `${theirs.toFixed(1)} s`);
  row('its share of the ideal', percent(ideal / theirs));
}

function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`;
}

function row(what: string, value: string, goal = ''): void {
  console.log(`| ${what} | ${value} | ${goal} |`);
}
