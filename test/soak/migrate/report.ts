// Summarises a run of `plumpos soak migrate` as JSON and as text.
import type { MoveResult } from './move-result.ts';
import type { LossCause, Verdict } from './verdict.ts';

/** Everything that a run observed. */
export interface Tally {
  readonly moves: MoveResult[];
  readonly verdicts: Verdict[];
  /** The number of injected faults by kind. */
  readonly faults: Record<string, number>;
  /** How many of them hit a member that took part in a migration. */
  faultsInMoves: number;
  /** Resources that ended jobs left on the members. */
  readonly leftOver: string[];
  /** The directories with the files of each failure. */
  readonly evidence: string[];
}

/** The output of `plumpos soak migrate --json`. The counts of several runs can be added up. */
export interface SoakReport {
  readonly seed: number;
  readonly seconds: number;
  readonly moves: { readonly done: number; readonly refused: number; readonly failed: number };
  readonly causes: Readonly<Record<'refused' | 'failed', Readonly<Record<string, number>>>>;
  readonly freezeMs: Percentiles;
  readonly totalMs: Percentiles;
  readonly faults: Readonly<Record<string, number>>;
  readonly faultsInMoves: number;
  readonly jobs: { readonly right: number; readonly gone: number };
  readonly goneWith: Readonly<Record<LossCause, number>>;
  /** The sum of `wrong` and `hung`. */
  readonly lost: number;
  /** Jobs with a wrong output, file or status, including a 125 that no fault explains. */
  readonly wrong: number;
  readonly hung: number;
  readonly doubled: number;
  readonly leftOver: readonly string[];
  readonly evidence: readonly string[];
}

interface Percentiles {
  readonly p50: number;
  readonly p99: number;
}

export function reportOf(tally: Tally, seed: number, seconds: number): SoakReport {
  const of = <K extends MoveResult['kind']>(kind: K) =>
    tally.moves.filter((move): move is Extract<MoveResult, { kind: K }> => move.kind === kind);
  const fates = (fate: Verdict['fate']) => tally.verdicts.filter((verdict) => verdict.fate === fate).length;
  const goneWith = (cause: LossCause) =>
    tally.verdicts.filter((verdict) => verdict.fate === 'gone' && verdict.cause === cause).length;
  const hung = tally.verdicts.filter((verdict) => 'isHung' in verdict).length;
  const [done, refused, failed] = [of('done'), of('refused'), of('failed')];
  return {
    seed,
    seconds: Math.round(seconds),
    moves: { done: done.length, refused: refused.length, failed: failed.length },
    causes: { refused: counted(refused), failed: counted(failed) },
    freezeMs: percentiles(done.map(({ frozenMs }) => frozenMs)),
    totalMs: percentiles(done.map(({ totalMs }) => totalMs)),
    faults: { ...tally.faults },
    faultsInMoves: tally.faultsInMoves,
    jobs: { right: fates('right'), gone: fates('gone') },
    goneWith: { host: goneWith('host'), home: goneWith('home'), dumpingCriu: goneWith('dumpingCriu') },
    lost: fates('lost'),
    wrong: fates('lost') - hung,
    hung,
    doubled: fates('doubled'),
    leftOver: [...tally.leftOver],
    evidence: [...tally.evidence],
  };
}

export function reportText(report: SoakReport): string {
  const { moves, jobs, goneWith, freezeMs, totalMs } = report;
  const seconds = ({ p50, p99 }: Percentiles) => `p50 ${(p50 / 1000).toFixed(1)} s, p99 ${(p99 / 1000).toFixed(1)} s`;
  const list = (counts: Readonly<Record<string, number>>) =>
    Object.entries(counts).map(([name, count]) => `${count} × ${name}`);
  return [
    `moves    ${moves.done} done, ${moves.refused} refused, ${moves.failed} failed`,
    ...list(report.causes.refused).map((line) => `         refused: ${line}`),
    ...list(report.causes.failed).map((line) => `         failed: ${line}`),
    `frozen   ${seconds(freezeMs)}`,
    `whole    ${seconds(totalMs)}`,
    `faults   ${list(report.faults).join(', ') || 'none'}; ${report.faultsInMoves} during a move`,
    `jobs     ${jobs.right} right, ${jobs.gone} gone, ${report.wrong} wrong, ${report.hung} hung, ${report.doubled} doubled`,
    `gone     ${goneWith.host} with their host, ${goneWith.home} with their home, ${goneWith.dumpingCriu} with their dumping CRIU`,
    ...report.leftOver.map((what) => `left     ${what}`),
    ...report.evidence.map((directory) => `files    ${directory}`),
    `seed ${report.seed}, ${report.seconds} s`,
    '',
  ].join('\n');
}

function counted(moves: readonly { readonly cause: string }[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const cause of moves.map((move) => withoutNumbers(move.cause))) counts[cause] = (counts[cause] ?? 0) + 1;
  return counts;
}

/** Removes ids, numbers and the names of nodes, so that equal causes are counted together. */
function withoutNumbers(text: string): string {
  return text.replaceAll(/\b[\da-f]{8,}\b|\bf[\da-f]{3}:[\da-f:]+|\d+(\.\d+)?/g, '…');
}

/** Uses the nearest-rank method, and returns 0 for an empty list. */
function percentiles(values: readonly number[]): Percentiles {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (share: number) => Math.round(sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0);
  return { p50: at(0.5), p99: at(0.99) };
}
