// Checks the observations of `plumpos soak balance` against its limits and formats the report.
import type { Verdict } from '../migrate/verdict.ts';
import type { IdleWatch } from './idle-watch.ts';

/** A migration, from home's `job.moved` event. */
export interface Move {
  readonly id: string;
  /** Home's wall clock in milliseconds. */
  readonly at: number;
  readonly totalMs: number;
  /** `load`, `memory` or `leave`; absent for a manual migration. */
  readonly why?: string;
}

/** Everything that a run observed. */
export interface Tally {
  readonly moves: Move[];
  readonly verdicts: Verdict[];
  readonly idle: IdleWatch;
}

/** The output of `plumpos soak balance --json`. */
export interface BalanceReport {
  readonly seed: number;
  readonly seconds: number;
  readonly moves: Readonly<Record<string, number>>;
  readonly mostMovesInAMinute: number;
  readonly slowestMoveS: number;
  readonly idle: { readonly member: string; readonly seconds: number; readonly mostSeconds: number };
  readonly jobs: Readonly<Record<Verdict['fate'], number>>;
  /** One sentence per violated limit; empty if the test passed. */
  readonly failed: readonly string[];
}

const MINUTE_MS = 60_000;
const MAX_IN_A_MINUTE = 2;
const PERIOD_S = 1;
const MAX_IDLE_PERIODS = 2;

export function reportOf({ moves, verdicts, idle }: Tally, seed: number, seconds: number): BalanceReport {
  const maxMoves = maxMovesPerMinute(moves);
  const slowestMoveS = Math.max(0, ...moves.map(({ totalMs }) => totalMs)) / 1000;
  const mostSeconds = MAX_IDLE_PERIODS * PERIOD_S + slowestMoveS;
  const fates = (fate: Verdict['fate']) => verdicts.filter((verdict) => verdict.fate === fate).length;
  const wrong = verdicts.flatMap((verdict) => ('why' in verdict ? [`a job is ${verdict.fate}: ${verdict.why}`] : []));
  const gone = fates('gone') > 0 ? [`${fates('gone')} jobs are gone, though no power was cut`] : [];
  const { member, seconds: idleS } = idle.longest;
  return {
    seed,
    seconds: Math.round(seconds),
    moves: countedBy(moves.map(({ why }) => why ?? 'by hand')),
    mostMovesInAMinute: maxMoves,
    slowestMoveS,
    idle: { member, seconds: idleS, mostSeconds },
    jobs: { right: fates('right'), gone: fates('gone'), lost: fates('lost'), doubled: fates('doubled') },
    failed: [
      ...(maxMoves > MAX_IN_A_MINUTE ? [`a job moved ${maxMoves} times within a minute`] : []),
      ...(idleS > mostSeconds
        ? [
            `${member} was idle for ${idleS.toFixed(1)} s while another was crowded: ${mostSeconds.toFixed(1)} s at most`,
          ]
        : []),
      ...wrong,
      ...gone,
    ],
  };
}

export function reportText(report: BalanceReport): string {
  const { moves, mostMovesInAMinute, slowestMoveS, idle, jobs, failed } = report;
  const list = Object.entries(moves).map(([why, count]) => `${count} ${why === 'by hand' ? why : `for ${why}`}`);
  const { member, seconds, mostSeconds } = idle;
  const longest = member === '' ? 'never' : `${member} for ${seconds.toFixed(1)} s`;
  return [
    `moves    ${list.join(', ') || 'none'}; ${mostMovesInAMinute} of one job in a minute at most; the slowest took ${slowestMoveS.toFixed(1)} s`,
    `idle     while another was crowded: ${longest} (limit ${mostSeconds.toFixed(1)} s)`,
    `jobs     ${jobs.right} right, ${jobs.gone} gone, ${jobs.lost} lost, ${jobs.doubled} doubled`,
    ...failed.map((what) => `FAILED   ${what}`),
    `seed ${report.seed}, ${report.seconds} s`,
    '',
  ].join('\n');
}

/** Returns the highest number of moves that one job completed within any minute. */
export function maxMovesPerMinute(moves: readonly Move[]): number {
  const within = ({ id, at }: Move) =>
    moves.filter((other) => other.id === id && other.at >= at && other.at - at < MINUTE_MS).length;
  return Math.max(0, ...moves.map(within));
}

function countedBy(keys: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const key of keys) counts[key] = (counts[key] ?? 0) + 1;
  return counts;
}
