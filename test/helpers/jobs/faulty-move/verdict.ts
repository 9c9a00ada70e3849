// Judges the outcome of a fault scenario: the job must not be lost or run twice, and nothing may leak.

import type { Trial } from './trial.ts';

/** What a test observed of a job. */
export interface Outcome {
  /** The deputy's exit status, or undefined if it ended together with its home. */
  readonly status: number | undefined;
  readonly stderr: string;
  /** The numbers that appeared on the job's stdout and in its file. */
  readonly printed: readonly number[];
  readonly written: readonly number[];
  /** Whether the job kept counting after the recovery. */
  readonly ranOn: boolean;
  /** How many numbers were appended to its file after its deputy had exited. */
  readonly late: number;
  /** Whether the migration succeeded. Undefined if there was none or the result is unknown. */
  readonly moved: boolean | undefined;
  readonly leftOver: readonly string[];
}

/** One violated expectation. */
export interface Wrong {
  readonly kind: 'lost' | 'doubled' | 'left over' | 'moved' | 'hangs' | 'trouble';
  readonly text: string;
}

/** The exit status when the job ends normally, and when PlumpOS reports it as lost. */
const OWN_STATUS = 7;
export const LOST_STATUS = 125;

/** Returns every violated expectation. */
export function judge({ fate, stays }: Pick<Trial, 'fate' | 'stays'>, outcome: Outcome): readonly Wrong[] {
  const left = outcome.leftOver.map((text): Wrong => ({ kind: 'left over', text }));
  if (fate === 'ends with home') return left;
  const moved: Wrong[] =
    stays && outcome.moved === true ? [{ kind: 'moved', text: 'it was moved, where it must not be' }] : [];
  return [...doubled(outcome), ...lost(fate, outcome), ...moved, ...left];
}

function doubled({ printed, written, late }: Outcome): Wrong[] {
  const texts = [
    ...twice(printed).map((number) => `it printed ${number} twice`),
    ...twice(written).map((number) => `it wrote ${number} twice`),
    ...(late > 0 ? [`${late} numbers came to its file after its end`] : []),
  ];
  return texts.map((text) => ({ kind: 'doubled', text }));
}

function lost(fate: Exclude<Trial['fate'], 'ends with home'>, outcome: Outcome): Wrong[] {
  const { status, stderr, printed, written } = outcome;
  const mayBeWhole = fate === 'whole' || 'mayBeLost' in fate;
  const host = fate === 'whole' ? undefined : 'lost' in fate ? fate.lost : fate.mayBeLost;
  const named = host !== undefined && new RegExp(`\\b${host}\\b`).test(stderr);
  const texts = [...gap('printed', printed), ...gap('wrote', written)];
  if (status === OWN_STATUS && mayBeWhole) {
    if (printed.length !== written.length)
      texts.push(`it printed ${printed.length} and wrote ${written.length} numbers`);
    if (!outcome.ranOn) texts.push('it did not run on');
  } else if (status !== LOST_STATUS || !named) texts.push(`it ended with ${status}: ${stderr.trim()}`);
  return texts.map((text) => ({ kind: 'lost', text }));
}

function twice(numbers: readonly number[]): number[] {
  return [...new Set(numbers.filter((number, at) => numbers.indexOf(number) < at))];
}

/** Reports the first number that is out of sequence. */
function gap(did: string, numbers: readonly number[]): string[] {
  const rest = [...new Set(numbers)];
  const at = rest.findIndex((number, index) => number !== index + 1);
  return at < 0 ? [] : [`it ${did} ${rest[at]} instead of ${at + 1}`];
}
