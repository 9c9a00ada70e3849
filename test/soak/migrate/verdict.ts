// Judges a finished soak job by comparing its status, output and file with its plan.
import { type JobPlan, KINDS, numbers, expectedOutput } from './kinds.ts';

/** The observed result of a job. */
export interface Outcome {
  /** The exit status that its shell saw; undefined if it never ended. */
  readonly status: number | undefined;
  /** The lines of stdout and stderr. */
  readonly out: readonly string[];
  readonly err: readonly string[];
  /** The lines that the program appended to its file. */
  readonly seen: readonly string[];
  /** Members that lost power while they may have held the job. */
  readonly killedHosts: readonly string[];
  /** The number of those power cuts, if a member had several. */
  readonly powerCuts?: number;
  readonly hasCheckpoint?: boolean;
}

/**
 * `right`: the expected result. `isResumed` says that the job's file shows repeated work. `gone`: the job ended with 125
 * and named a host that lost power.
 */
export type Verdict =
  | { readonly fate: 'right' | 'gone'; readonly isResumed?: true }
  | { readonly fate: 'lost' | 'doubled'; readonly why: string };

const LOST_STATUS = 125;

/** Checks that the job ran exactly once and ended in an allowed way. */
export function judge(plan: JobPlan, outcome: Outcome): Verdict {
  const { status, out, err, killedHosts, hasCheckpoint } = outcome;
  // Only a power cut makes a job go back to its checkpoint, so any other repetition still counts as doubled.
  const seen = withoutRewinds(outcome.seen, hasCheckpoint === true ? (outcome.powerCuts ?? killedHosts.length) : 0);
  const duplicate = firstDuplicate(out) ?? firstDuplicate(seen);
  if (duplicate !== undefined) return { fate: 'doubled', why: `'${duplicate}' is there twice` };
  if (status === undefined) return lost('the job did not end');
  const expectedSeen = KINDS[plan.kind].witness ? numbers(plan.ticks) : [];
  const wrong = difference(expectedOutput(plan.ticks), out) ?? difference(expectedSeen, seen);
  if (status === KINDS[plan.kind].status)
    return wrong === undefined
      ? { fate: 'right', ...(seen.length < outcome.seen.length && { isResumed: true }) }
      : lost(`${wrong}, with the right status`);
  if (status !== LOST_STATUS) return lost(`status ${status}: ${err.join(' ')}`);
  if (hasCheckpoint === true) return lost(`status 125 although it had a checkpoint: ${err.join(' ')}`);
  const named = killedHosts.some((host) => err.some((line) => new RegExp(`\\b${host}\\b`).test(line)));
  if (!named) return lost(`status 125 without a power cut of its host: ${err.join(' ')}`);
  if (!isPrefix(expectedOutput(plan.ticks), out)) return lost('wrong output before its host lost its power');
  return { fate: 'gone' };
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
  if (at >= 0) return `line ${at + 1} is '${lines[at] ?? ''}' instead of '${expected[at]}'`;
  return lines.length > expected.length ? `unexpected extra line '${lines[expected.length]}'` : undefined;
}

/** Whether `lines` is a prefix of the expected lines. The last line may be truncated. */
function isPrefix(expected: readonly string[], lines: readonly string[]): boolean {
  const last = lines.at(-1) ?? '';
  const whole = lines.slice(0, -1);
  return whole.every((line, at) => line === expected[at]) && (expected[whole.length] ?? '').startsWith(last);
}
