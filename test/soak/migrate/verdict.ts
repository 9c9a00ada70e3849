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
}

/** `right`: the expected result. `gone`: the job ended with 125 and named a host that lost power. */
export type Verdict = { readonly fate: 'right' | 'gone' } | { readonly fate: 'lost' | 'doubled'; readonly why: string };

const LOST_STATUS = 125;

/** Checks that the job ran exactly once and ended in an allowed way. */
export function judge(plan: JobPlan, outcome: Outcome): Verdict {
  const { status, out, err, seen } = outcome;
  const duplicate = firstDuplicate(out) ?? firstDuplicate(seen);
  if (duplicate !== undefined) return { fate: 'doubled', why: `'${duplicate}' is there twice` };
  if (status === undefined) return lost('the job did not end');
  const expectedSeen = KINDS[plan.kind].witness ? numbers(plan.ticks) : [];
  const wrong = difference(expectedOutput(plan.ticks), out) ?? difference(expectedSeen, seen);
  if (status === KINDS[plan.kind].status)
    return wrong === undefined ? { fate: 'right' } : lost(`${wrong}, with the right status`);
  if (status !== LOST_STATUS) return lost(`status ${status}: ${err.join(' ')}`);
  const named = outcome.killedHosts.some((host) => err.some((line) => new RegExp(`\\b${host}\\b`).test(line)));
  if (!named) return lost(`status 125 without a power cut of its host: ${err.join(' ')}`);
  if (!isPrefix(expectedOutput(plan.ticks), out)) return lost('wrong output before its host lost its power');
  return { fate: 'gone' };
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
