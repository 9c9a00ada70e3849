// Summarises the results of `plumpos soak faults` as JSON and as text.
import { LOST_STATUS, type Wrong } from '../../helpers/jobs/faulty-move/verdict.ts';

/** The result of one case. */
export interface Result {
  readonly name: string;
  readonly seconds: number;
  /** Whether the migration succeeded; undefined if there was none or its result is unknown. */
  readonly moved: boolean | undefined;
  /** The deputy's exit status; undefined if it ended with its home or was never observed. */
  readonly status: number | undefined;
  readonly wrong: readonly Wrong[];
}

/** The output of `plumpos soak faults --json`. */
export interface FaultsReport {
  readonly seed: number;
  readonly seconds: number;
  readonly cases: number;
  readonly failed: readonly { readonly name: string; readonly wrong: readonly Wrong[] }[];
  /** `lost`, `doubled` and `leftOver` count the cases with that kind of violation. */
  readonly lost: number;
  readonly doubled: number;
  readonly leftOver: number;
  /** Cases that timed out. */
  readonly hung: number;
  readonly moves: { readonly done: number; readonly failed: number };
  /** Jobs that ended with status 125 because their host failed, as expected. */
  readonly gone: number;
}

export function reportOf(results: readonly Result[], seed: number, seconds: number): FaultsReport {
  const failed = results.filter(({ wrong }) => wrong.length > 0);
  const countWith = (kind: Wrong['kind']) =>
    failed.filter(({ wrong }) => wrong.some((violation) => violation.kind === kind)).length;
  return {
    seed,
    seconds: Math.round(seconds),
    cases: results.length,
    failed: failed.map(({ name, wrong }) => ({ name, wrong })),
    lost: countWith('lost'),
    doubled: countWith('doubled'),
    leftOver: countWith('left over'),
    hung: countWith('hangs'),
    moves: {
      done: results.filter(({ moved }) => moved === true).length,
      failed: results.filter(({ moved }) => moved === false).length,
    },
    gone: results.filter(({ status, wrong }) => status === LOST_STATUS && wrong.length === 0).length,
  };
}

/** Formats the progress line of one case. */
export function lineOf({ name, seconds, moved, status, wrong }: Result): string {
  const move = moved === undefined ? '' : moved ? ', moved' : ', not moved';
  const gone = wrong.length === 0 ? ', gone with its host' : `, status ${status}`;
  const end = status === LOST_STATUS ? gone : '';
  const how = wrong.length === 0 ? `ok      ${name}` : `FAILED  ${name}`;
  const why = wrong.map(({ kind, text }) => `; ${kind}: ${text.replaceAll(/\s+/g, ' ').trim()}`).join('');
  return `${how} (${seconds.toFixed(0)} s${move}${end})${why}`;
}

export function reportText(report: FaultsReport): string {
  const { cases, failed, lost, doubled, leftOver, hung, moves, gone } = report;
  return [
    `cases    ${cases}, ${failed.length} failed: ${lost} lost, ${doubled} doubled, ${leftOver} left something over, ${hung} hung`,
    ...failed.map(({ name }) => `failed   ${name}`),
    `moves    ${moves.done} done, ${moves.failed} failed`,
    `jobs     ${gone} rightly gone with their host`,
    `seed ${report.seed}, ${report.seconds} s`,
    '',
  ].join('\n');
}
