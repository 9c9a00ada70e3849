// Measures whether nodes of unequal speed do work in proportion to their measured speeds.
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { hostText } from '../host-text.ts';

const HOME = 'n1';
const USER = 'plump';
const NODES = 3;
/** The speeds add up to less than two host CPUs. */
const SPEEDS = ['--speed', '0.5', '--speed', 'n3=0.25'];
/** Two loops for each fast node and one for the slow node. */
const LOOPS = 5;
/** Time for the balancer to spread the loops before the measurement starts. */
const SPREAD_MS = 90_000;
const WATCH_MS = 180_000;
const POLL_INTERVAL_MS = 5_000;
/** A loop prints one line per this many iterations. */
const ROUNDS = 200_000;

/** By PID: the number of the loop's host (0 for home) and the lines that it has printed. */
type LoopSample = ReadonlyMap<string, { readonly host: string; readonly lines: number }>;

/**
 * Starts equal loops on one node and prints each node's share of the work and of the speed.
 * A lab of three nodes that PLUMPOS_LAB names is reused and stays up.
 */
export async function shares(): Promise<void> {
  await using lab = new LabUnderTest(process.env['PLUMPOS_LAB']);
  const names = Array.from({ length: NODES }, (_, k) => `n${k + 1}`);
  if (!lab.kept) await lab.up(`${NODES}`, ...SPEEDS);
  const speeds = new Map<string, number>();
  for (const name of names) speeds.set(name, Number(await lab.on(name, 'plumpos', 'ctl', 'getspeed')));
  const loop = `awk 'BEGIN { for (;;) { for (i = 0; i < ${ROUNDS}; i++) n++; print n; fflush() } }'`;
  const command = `plumpos run --home --detach -- ${loop} </dev/null >loop.$i`;
  const started = await lab.as(HOME, USER, `for i in $(seq ${LOOPS}); do ${command}; done`);
  // The PIDs are on stderr, because stdout is the loop's file.
  const pids = started.stderr.trim().split('\n');
  await lab.pause(SPREAD_MS);
  const done = new Map<string, number>();
  const end = performance.now() + WATCH_MS;
  let before = await sample(lab, pids);
  while (performance.now() < end) {
    await lab.pause(POLL_INTERVAL_MS);
    const now = await sample(lab, pids);
    for (const [pid, { host, lines }] of now) {
      const then = before.get(pid);
      // Skip a loop that moved during the interval, since its lines belong to two hosts.
      if (then?.host === host) done.set(host, (done.get(host) ?? 0) + lines - then.lines);
    }
    before = now;
  }
  await lab.as(HOME, USER, `plumpos kill -9 ${pids.join(' ')}`);

  const [allSpeed, allDone] = [sum(speeds.values()), sum(done.values())];
  console.log(
    '| node | speed it measured | its share | its share of the rounds | ratio (aim 0.90 to 1.10) |\n|---|---|---|---|---|',
  );
  const nodes = JSON.parse(await lab.on(HOME, 'plumpos', 'nodes', '--json')) as readonly NodeView[];
  for (const name of names) {
    const number = name === HOME ? 0 : nodes.find((node) => node.name === name)?.number;
    const [due, got] = [(speeds.get(name) ?? 0) / allSpeed, (done.get(`${number}`) ?? 0) / allDone];
    console.log(`| ${name} | ${speeds.get(name)} | ${percent(due)} | ${percent(got)} | ${(got / due).toFixed(2)} |`);
  }
  console.log(`\n${LOOPS} loops, all started on ${HOME}. Host: ${hostText()}.`);
}

/** Reads only files, because a `plumpos` command would take seconds of CPU time away from the loops. */
async function sample(lab: LabUnderTest, pids: readonly string[]): Promise<LoopSample> {
  const command = 'echo $pid $(cat /run/hpc/$pid/where) $(wc -l <loop.$i); i=$((i + 1))';
  const { stdout } = await lab.as(HOME, USER, `i=1; for pid in ${pids.join(' ')}; do ${command}; done`);
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  return new Map(lines.map(([pid = '', host = '', count]) => [pid, { host, lines: Number(count) }]));
}

function sum(values: Iterable<number>): number {
  return [...values].reduce((all, value) => all + value, 0);
}

function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`;
}
