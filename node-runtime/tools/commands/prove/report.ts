// Computes and formats the report of `plumpos prove`.
import type { Experiment } from './experiment.ts';
import { type Machine, type ProvePlan, remarksOf } from './plan.ts';
import type { LoopRun, PhaseRun } from './run-loops.ts';

/** The output of `plumpos prove --json`. Times are in seconds. */
export interface ProveReport {
  readonly home: string;
  readonly members: readonly Pick<Machine, 'name' | 'cpus' | 'speed'>[];
  /** The requested run time of one loop alone. `rounds` is calibrated to it. */
  readonly seconds: number;
  readonly rounds: number;
  /** Whether every loop printed the expected result. */
  readonly right: boolean;
  /** Held ÷ balanced. */
  readonly speedup: number;
  /** Held ÷ placed by hand. */
  readonly ceiling: number;
  /** The ceiling that idle machines would reach. */
  readonly expected: number;
  /** Whether the ceiling is well below `expected`, which means that something else was running. */
  readonly busy: boolean;
  /** The migrations of the balanced run. */
  readonly moves: number;
  readonly times: {
    readonly held: number;
    readonly balanced: number;
    readonly byHand: number;
    readonly many?: number;
    readonly ideal?: number;
  };
  /** Ideal ÷ many. */
  readonly ofIdeal?: number;
  readonly runs: Readonly<Record<string, PhaseRun>>;
  readonly remarks: readonly string[];
}

/** Two equal, idle PCs reach a speed-up of 1.9 out of 2. */
const IDLE_SHARE = 0.95;
const PLOT_WIDTH = 40;
/** The maximum number of jobs whose routes are listed in the plot. */
const MAX_ROUTES = 4;

export function reportOf(plan: ProvePlan, seconds: number, rounds: number, measured: Experiment): ProveReport {
  const { held, balanced, byHand, many, idealSeconds: ideal } = measured;
  const runs = { held, balanced, byHand, ...(many === undefined ? {} : { many }) };
  const ceiling = held.seconds / byHand.seconds;
  const busy = ceiling < IDLE_SHARE * plan.expected;
  const both = many === undefined || ideal === undefined ? undefined : { many: many.seconds, ideal };
  return {
    home: plan.home.name,
    members: [plan.home, ...plan.others].map(({ name, cpus, speed }) => ({ name, cpus, speed })),
    seconds,
    rounds,
    right: Object.values(runs).every(({ jobs }) => jobs.every(({ right }) => right)),
    speedup: rounded(held.seconds / balanced.seconds),
    ceiling: rounded(ceiling),
    expected: rounded(plan.expected),
    busy,
    moves: balanced.moves,
    times: {
      held: rounded(held.seconds),
      balanced: rounded(balanced.seconds),
      byHand: rounded(byHand.seconds),
      ...(both === undefined ? {} : { many: rounded(both.many), ideal: rounded(both.ideal) }),
    },
    ...(both === undefined ? {} : { ofIdeal: rounded(both.ideal / both.many) }),
    runs: Object.fromEntries(Object.entries(runs).map(([name, run]) => [name, roundedRun(run)])),
    remarks: [...remarksOf(plan), ...(busy ? [busyRemark(plan)] : []), ...unsteadyRemarks(plan, ceiling)],
  };
}

export function reportText(report: ProveReport): string {
  const { times, runs, speedup, ceiling, moves, ofIdeal, remarks } = report;
  const rows: readonly (readonly [string, number | undefined, string])[] = [
    ['held here', times.held, ''],
    ['balanced', times.balanced, routesOf(runs['balanced'])],
    ['by hand', times.byHand, routesOf(runs['byHand'])],
    ['all CPUs', times.many, ''],
    ['ideal', times.ideal, ''],
  ];
  const max = Math.max(...rows.map(([, value]) => value ?? 0));
  const ofCeiling = Math.round((100 * speedup) / ceiling);
  return [
    ...rows.flatMap(([name, value, more]) => (value === undefined ? [] : [plotLine(name, value, max, more)])),
    '',
    `speed-up ${speedup.toFixed(2)}, ceiling ${ceiling.toFixed(2)}: ${ofCeiling} % of it, with ${moves} ${moves === 1 ? 'move' : 'moves'}`,
    ...(ofIdeal === undefined ? [] : [`all CPUs: ${Math.round(100 * ofIdeal)} % of the ideal, ${countText(report)}`]),
    ...(report.right ? ['every result is right'] : wrongLines(runs)),
    ...remarks.map((remark) => `note: ${remark}`),
    '',
  ].join('\n');
}

function busyRemark({ expected }: ProvePlan): string {
  const threshold = (IDLE_SHARE * expected).toFixed(2);
  return `the ceiling is below ${threshold}: something else ran on these machines, or on the host they share`;
}

/** By hand, each CPU of home still runs one loop, so a ceiling above its earlier loops per CPU is a measuring error. */
function unsteadyRemarks({ loops, home }: ProvePlan, ceiling: number): string[] {
  const max = loops / home.cpus;
  if (IDLE_SHARE * ceiling <= max) return [];
  const why = `${home.name} was slower while it held all loops, so the speed-up is too high, too`;
  return [`the ceiling is above ${max.toFixed(2)}: ${why}`];
}

function plotLine(name: string, value: number, max: number, more: string): string {
  const bar = '#'.repeat(Math.max(1, Math.round((PLOT_WIDTH * value) / max)));
  return `${name.padEnd(10)}${bar.padEnd(PLOT_WIDTH)} ${value.toFixed(1).padStart(7)} s  ${more}`.trimEnd();
}

function routesOf(run: PhaseRun | undefined): string {
  const routes = (run?.jobs ?? []).map(({ ran }) => ran.join(' > '));
  const more = routes.length > MAX_ROUTES ? [`and ${routes.length - MAX_ROUTES} more`] : [];
  return [...routes.slice(0, MAX_ROUTES), ...more].join(', ');
}

/** Counts the loops by the member on which they finished. */
function countText({ runs }: ProveReport): string {
  const counts = new Map<string, number>();
  for (const { ran } of runs['many']?.jobs ?? []) {
    const name = ran.at(-1) ?? 'nowhere';
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts].map(([name, count]) => `${count} on ${name}`).join(', ');
}

function wrongLines(runs: ProveReport['runs']): string[] {
  return Object.entries(runs).flatMap(([name, { jobs }]) =>
    jobs.flatMap(({ wrong, ran }, k) =>
      wrong === undefined ? [] : [`WRONG: ${name}, loop ${k + 1} (${ran.join(' > ')}) ${wrong}`],
    ),
  );
}

function roundedRun({ seconds, moves, jobs }: PhaseRun): PhaseRun {
  return {
    seconds: rounded(seconds),
    moves,
    jobs: jobs.map((job): LoopRun => ({ ...job, seconds: rounded(job.seconds) })),
  };
}

/** Rounds to two decimals. */
function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}
