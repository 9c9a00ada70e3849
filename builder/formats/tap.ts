// Parses the subset of the Test Anything Protocol, version 13, that ava writes.

/** The result of one test. */
export interface TapResult {
  readonly name: string;
  readonly passed: boolean;
  readonly skipped: boolean;
  /** The lines up to the next result: the YAML block of a failure, and log lines. */
  readonly notes: readonly string[];
}

const RESULT = /^(not )?ok \d+ - (.*)$/;
const PLAN = /^1\.\.(\d+)$/;

/** Reads a TAP stream line by line and reports each test once its notes are complete. */
export class TapReader {
  readonly #onResult: (result: TapResult) => void;
  /** The name of the most recent test. */
  last = 'the start';
  /** The number of tests, which ava writes at the end. */
  planned: number | undefined;
  #open: { name: string; passed: boolean; skipped: boolean; notes: string[] } | undefined;

  constructor(onResult: (result: TapResult) => void) {
    this.#onResult = onResult;
  }

  /** Processes one line, given without its line end. */
  line(text: string): void {
    const found = RESULT.exec(text);
    if (found) {
      this.end();
      const [name = '', directive = ''] = (found[2] ?? '').split(/ # (?=SKIP|TODO)/i);
      this.last = name;
      this.#open = { name, passed: found[1] === undefined, skipped: directive !== '', notes: [] };
      return;
    }
    const plan = PLAN.exec(text);
    if (plan) this.planned = Number(plan[1]);
    else if (!/^(TAP version|# (tests|pass|fail|skip|todo) )/.test(text)) this.#open?.notes.push(text);
  }

  /** Call this when the stream is idle. It reports a passed test without waiting for the next result. */
  pause(): void {
    if (this.#open?.passed === true) this.end();
  }

  /** Reports the last test. Call this at the end of the stream. */
  end(): void {
    if (this.#open) this.#onResult(this.#open);
    this.#open = undefined;
  }
}
