// Judges a finished soak job by comparing its status, output and file with its plan.
import { expectedFile, expectedOutput, type JobPlan, KINDS, UNLOCKED } from './kinds.ts';

/** What a job has left at home. */
export interface Output {
  /** The exit status that its shell saw; undefined if it never ended. */
  readonly status: number | undefined;
  /** The lines of stdout and stderr. */
  readonly out: readonly string[];
  readonly err: readonly string[];
  /** The lines that the program appended to its file. */
  readonly seen: readonly string[];
}

/** The faults that may have ended a job. */
export interface Harm {
  /** Members that lost power while they may have held the job, which has not migrated since. */
  readonly killedHosts: readonly string[];
  /** The number of all power cuts that may have hit the job. */
  readonly powerCuts?: number;
  /** Whether CRIU was killed while it dumped the job, which has not migrated since. */
  readonly isCriuKilled?: boolean;
  readonly isHomeKilled?: boolean;
}

export type Outcome = Output & Harm & { readonly hasCheckpoint?: boolean };

/** The only faults that may end a job. */
export type LossCause = 'host' | 'home' | 'dumpingCriu';

/**
 * `right`: the expected result. `isResumed` says that the job's file shows repeated work. `gone`: the job ended with its
 * home, or with 125 for an allowed cause. `lost`: it hangs, or has any other result.
 */
export type Verdict =
  | { readonly fate: 'right'; readonly isResumed?: true }
  | { readonly fate: 'gone'; readonly cause: LossCause }
  | { readonly fate: 'lost' | 'doubled'; readonly why: string; readonly isHung?: true };

const LOST_STATUS = 125;

/** Checks that the job ran exactly once and ended in an allowed way. */
export function judge(plan: JobPlan, outcome: Outcome): Verdict {
  const { status, out, err, killedHosts, hasCheckpoint } = outcome;
  // Only a power cut makes a job go back to its checkpoint, so any other repetition still counts as doubled.
  const seen = withoutRewinds(outcome.seen, hasCheckpoint === true ? (outcome.powerCuts ?? killedHosts.length) : 0);
  const duplicate =
    firstDuplicate(isComplete(plan, outcome) ? out : withoutFragment(plan, out)) ?? firstDuplicate(seen);
  if (duplicate !== undefined) return { fate: 'doubled', why: `'${duplicate}' is there twice` };
  if (isComplete(plan, outcome)) {
    const wrong = difference(expectedOutput(plan), out) ?? difference(expectedFile(plan), seen);
    if (wrong !== undefined) return lost(`${wrong}, with the right status`);
    return { fate: 'right', ...(seen.length < outcome.seen.length && { isResumed: true }) };
  }
  if (status === undefined && outcome.isHomeKilled !== true)
    return { fate: 'lost', why: 'the job hangs', isHung: true };
  if (status !== undefined && status !== LOST_STATUS) return lost(`status ${status}: ${err.join(' ')}`);
  if (status === LOST_STATUS && hasCheckpoint === true)
    return lost(`status 125 although it had a checkpoint: ${err.join(' ')}`);
  const cause = causeOf(outcome);
  if (cause === undefined)
    return lost(`status 125 although neither its host nor its CRIU was killed: ${err.join(' ')}`);
  const written = seen.at(-1) === UNLOCKED ? seen.slice(0, -1) : seen;
  const wrong =
    differenceOfStart(expectedOutput(plan), withoutFragment(plan, out)) ??
    differenceOfStart(expectedFile(plan), written);
  return wrong === undefined ? { fate: 'gone', cause } : lost(`${wrong}, before the loss of its ${cause}`);
}

function isComplete({ kind }: JobPlan, { status }: Output): boolean {
  return status === KINDS[kind].status;
}

function causeOf({ status, err, killedHosts, isCriuKilled }: Outcome): LossCause | undefined {
  if (status === undefined) return 'home';
  if (killedHosts.some((host) => err.some((line) => new RegExp(`\\b${host}\\b`).test(line)))) return 'host';
  return isCriuKilled === true ? 'dumpingCriu' : undefined;
}

/** Drops the last line of a job that was cut short, if that is the beginning of the expected one. */
function withoutFragment(plan: JobPlan, out: readonly string[]): readonly string[] {
  const isFragment = expectedOutput(plan)[out.length - 1]?.startsWith(out.at(-1) ?? '') ?? false;
  return isFragment ? out.slice(0, -1) : out;
}

/** Drops the numbers that were written again, for up to `max` places at which the count goes back. */
function withoutRewinds(lines: readonly string[], max: number): readonly string[] {
  const kept: string[] = [];
  let left = max;
  for (const line of lines) {
    const at = kept.indexOf(line);
    if (at >= 0 && left-- > 0) kept.length = at;
    kept.push(line);
  }
  return kept;
}

function lost(why: string): Verdict {
  return { fate: 'lost', why };
}

function firstDuplicate(lines: readonly string[]): string | undefined {
  return lines.find((line, at) => lines.indexOf(line) < at);
}

function difference(expected: readonly string[], lines: readonly string[]): string | undefined {
  const at = expected.findIndex((line, index) => lines[index] !== line);
  if (at >= 0) return `line ${at + 1} is '${lines[at]?.slice(0, 80) ?? ''}' instead of '${expected[at]}'`;
  return lines.length > expected.length ? `unexpected extra line '${lines[expected.length]}'` : undefined;
}

function differenceOfStart(expected: readonly string[], lines: readonly string[]): string | undefined {
  return difference(expected.slice(0, lines.length), lines);
}
