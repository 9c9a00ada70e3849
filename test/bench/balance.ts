// `plumpos bench balance`: prints the balancing tables of docs/reference/performance.md.
import { cpus, loadavg } from 'node:os';
import { messageOf } from '#runtime/common/base/errors.ts';
import { playMosix, playPlumpos } from '#runtime/policy/balance/simulator/play.ts';
import type { Scenario } from '#runtime/policy/balance/simulator/scenario.ts';
import { allOnOne, SCENARIOS } from '#runtime/policy/balance/simulator/scenarios.ts';
import type { SimResult } from '#runtime/policy/balance/simulator/sim-result.ts';
import { cpu } from './balance/cpu.ts';
import { detection } from './balance/detection.ts';
import { makespan } from './balance/makespan.ts';
import { shares } from './balance/shares.ts';
import { parseBenchOptions } from './bench-options.ts';

const SIZES = [14, 100, 200, 400, 800, 1600, 3200, 6400, 10_000];
/** The MOSIX rule is not simulated on larger clusters, where it cannot converge within the time limit. */
const MAX_MOSIX = 400;

const OPTIONS = {
  most: { type: 'integer', min: 14, default: 10_000, help: 'size of the largest simulated cluster' },
  only: { type: 'choice', choices: ['simulator', 'cpu', 'shares', 'makespan', 'detection'], help: 'run one part' },
  speeds: { type: 'list', value: 'F', help: 'speeds of the heads in makespan, home first (default 0.6,0.4,0.3)' },
  seed: { type: 'integer', min: 0, default: 1, help: 'seed of the simulator' },
} as const;

const values = await parseBenchOptions({
  name: 'balance',
  summary: 'compare the balancer with the MOSIX rule and GNU parallel, and failure detection with serf',
  options: OPTIONS,
});
console.log(`host: ${cpus().length} × ${cpus()[0]?.model}, load ${loadavg()[0]?.toFixed(1)}\n`);
const PARTS = {
  simulator() {
    growth();
    console.log();
    scenarios();
  },
  cpu,
  shares,
  makespan: () => makespan(values.speeds.map(Number)),
  detection,
};
for (const [name, part] of Object.entries(PARTS))
  if (values.only === undefined || values.only === name) {
    try {
      await part();
    } catch (error) {
      // A failed part must not prevent the others.
      console.log(`failed: ${messageOf(error)}`);
      process.exitCode = 1;
    }
    console.log();
  }

/** Simulates clusters of growing size, with four jobs per member that all start on member 1. */
function growth(): void {
  console.log(
    '| members/jobs | rule | balanced | moves (least) | hops | B/s each | worst sent | worst received | took |',
  );
  console.log('|---|---|---|---|---|---|---|---|---|');
  for (const size of SIZES.filter((candidate) => candidate <= values.most)) {
    const scenario = allOnOne(size, 4 * size);
    row(scenario, 'PlumpOS', playPlumpos);
    if (size <= MAX_MOSIX) row(scenario, 'MOSIX', playMosix);
  }
}

function row(scenario: Scenario, rule: string, play: (scenario: Scenario, seed: number) => SimResult): void {
  const from = performance.now();
  const run = play(scenario, values.seed);
  const took = (performance.now() - from) / 1000;
  const moves = `${run.moves} (${run.min_moves})`;
  const bytes = `${run.bytes_per_s_per_node} | ${run.worst_sent_per_s} | ${run.worst_received_per_s}`;
  const when = run.convergence_s === null ? `not in ${scenario.seconds} s` : `${run.convergence_s} s`;
  console.log(
    `| ${scenario.name} | ${rule} | ${when} | ${moves} | ${run.max_hops} | ${bytes} | ${took.toFixed(0)} s |`,
  );
}

function scenarios(): void {
  console.log(
    '| scenario | rule | balanced | moves | most in a minute | idle | slowest move | lost | slowdown | makespan |',
  );
  console.log('|---|---|---|---|---|---|---|---|---|---|');
  for (const name of ['mixed', 'flash', 'reboot', 'liar', 'evening', 'mix', 'batch', 'tail']) {
    const scenario = (SCENARIOS[name] as () => Scenario)();
    for (const [rule, play] of [
      ['PlumpOS', playPlumpos],
      ['MOSIX', playMosix],
    ] as const) {
      const run = play(scenario, values.seed);
      const when = run.convergence_s === null ? 'never' : `${run.convergence_s} s`;
      const moves = `${run.moves} | ${run.most_moves_in_a_minute}`;
      const rest = `${run.idle_s} s | ${run.slowest_move_s} s | ${run.lost} | ${run.slowdown || '–'} | ${run.makespan_s ?? '–'}`;
      console.log(`| ${name} | ${rule} | ${when} | ${moves} | ${rest} |`);
    }
  }
}
