// Reports a test run, as text for people or as JSON lines for programs.
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { Io } from '#runtime/common/cli/verb.ts';

/** A finished test or linter. */
export interface TestOutcome {
  readonly kind: string;
  readonly name: string;
  readonly passed: boolean;
  /** Its log, and the reason if it failed. */
  readonly notes: string;
  /** The time since the previous test of its kind ended, so a lab's start counts for its first test. */
  readonly seconds: number;
}

/** How long a stage took, and how long it may take. */
export interface StageTime {
  readonly name: string;
  readonly seconds: number;
  readonly budgetSeconds: number;
}

export interface TestReport {
  test(outcome: TestOutcome): void;
  /** All tests of a kind have finished. */
  kind(name: string, seconds: number): void;
  stages(times: readonly StageTime[]): void;
  notice(text: string): void;
  /** @param mayBeEmpty a run without any test is a success */
  result(passed: number, failed: number, seconds: number, mayBeEmpty?: boolean): void;
  /** The run cannot continue. The caller throws the error afterwards. */
  error(error: unknown): void;
}

/** Prints one object per test, kind and stage. The last object is the result. */
export function jsonReport(io: Io): TestReport {
  const emit = (event: string, fields: object) => io.out(`${JSON.stringify({ event, ...fields })}\n`);
  return {
    test: ({ kind, name, passed, notes, seconds }) =>
      emit('test', { kind, name, passed, seconds: Math.round(seconds), ...(passed ? {} : { notes: notes.trimEnd() }) }),
    kind: (kind, seconds) => emit('kind', { kind, seconds: Math.round(seconds) }),
    stages: (times) => {
      for (const time of times) emit('stage', { ...time, seconds: Math.round(time.seconds) });
    },
    notice: (text) => emit('notice', { text }),
    result: (passed, failed, seconds, mayBeEmpty = false) =>
      emit('result', { ok: failed === 0 && (passed > 0 || mayBeEmpty), passed, failed, seconds: Math.round(seconds) }),
    error: (error) => {
      const code = error instanceof PlumpError ? error.code : undefined;
      emit('result', { ok: false, code, error: messageOf(error) });
    },
  };
}

/** A test that takes at least this long is printed with its time. */
const SLOW_TEST_SECONDS = 10;

/** Prints a line per test and each failure in full, then the stage table and a summary of the failures. */
export function textReport(io: Io): TestReport {
  const failures: TestOutcome[] = [];
  return {
    test: (outcome) => {
      const { kind, name, passed, notes, seconds } = outcome;
      const time = seconds < SLOW_TEST_SECONDS ? '' : ` (${seconds.toFixed(0)} s)`;
      if (!passed) failures.push(outcome);
      io.err(`${passed ? 'ok    ' : 'FAILED'} ${kind}: ${name}${time}`);
      if (!passed && notes.trim() !== '') io.err(notes.trimEnd().replace(/^/gm, '       '));
    },
    kind: (name, seconds) => io.err(`-- ${name}: ${seconds.toFixed(0)} s`),
    stages: (times) => {
      for (const line of stageTable(times)) io.err(line);
    },
    notice: (text) => io.err(text),
    result: (passed, failed, seconds) => {
      for (const { kind, name, notes } of failures) io.err(`failed: ${kind}: ${name}${assertionOf(notes)}`);
      if (failures.length > 1) for (const failure of failures) io.err(oneLine(failure));
      io.err(`-- ${minutes(seconds)} minutes`);
      io.out(`${passed} passed, ${failed} failed\n`);
    },
    error: () => {},
  };
}

const MAX_STAGES_SHOWN = 15;

/** Lists the slowest stages. It has no total, because stages overlap. */
function stageTable(times: readonly StageTime[]): readonly string[] {
  const slowest = times.toSorted((a, b) => b.seconds - a.seconds).slice(0, MAX_STAGES_SHOWN);
  const rows = times.filter((time) => slowest.includes(time));
  const width = Math.max('stage'.length, ...rows.map(({ name }) => name.length));
  const line = (name: string, time: string, budget: string) =>
    `${name.padEnd(width)}  ${time.padStart(7)}  ${budget.padStart(6)}`;
  return [
    line('stage', 'minutes', 'budget'),
    ...rows.map(
      ({ name, seconds, budgetSeconds }) =>
        line(name, minutes(seconds), minutes(budgetSeconds)) + (seconds > budgetSeconds ? '  over budget' : ''),
    ),
  ];
}

function minutes(seconds: number): string {
  return (seconds / 60).toFixed(1);
}

const MAX_ASSERTION_LINES = 30;
const MAX_LINE_LENGTH = 400;

/** The details of the last failure alone can fill the part of the output that CI keeps. */
function oneLine({ kind, name, notes }: TestOutcome): string {
  return `in short: ${kind}: ${name}:${assertionOf(notes).replace(/\s+/g, ' ')}`.slice(0, MAX_LINE_LENGTH);
}

/** The failed assertion without the test's log, which may be a whole console. CI keeps only the end of the output. */
function assertionOf(notes: string): string {
  const lines = notes.split('\n').filter((line) => !/^\s*(#|$)/.test(line));
  return lines
    .slice(0, MAX_ASSERTION_LINES)
    .map((line) => `\n       ${line}`)
    .join('');
}
