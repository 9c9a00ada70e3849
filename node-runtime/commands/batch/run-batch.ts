// The main loop of a batch: keeps a bounded number of jobs submitted, and prints and logs each one when it ends.
import type { ArgumentLists } from './argument-lists.ts';
import { garbageCollector } from './collect-garbage.ts';
import type { CommandTemplate } from './command-template.ts';
import type { JobExit, JobLog } from './job-log.ts';
import type { Attempt, JobRunner } from './job-runner.ts';
import type { Output } from './output.ts';
import type { JobInput } from './placeholders.ts';
import type { Progress } from './progress.ts';

export interface BatchParts {
  readonly lists: ArgumentLists;
  readonly template: CommandTemplate;
  readonly runner: JobRunner;
  readonly output: Output;
  readonly progress: Progress;
  readonly log: JobLog | undefined;
  /** Returns the result of an earlier run if the job is to be skipped. */
  skipped(seq: number, command: string): JobExit | undefined;
  /** Returns the maximum number of jobs that are running or queued. */
  window(): number;
  readonly keepOrder: boolean;
}

/** Each job whose output waits to be printed holds two descriptors, so no job starts while this many do. */
const MAX_UNPRINTED = 400;

export class Batch {
  readonly #parts: BatchParts;
  /** The values of {%} that are in use. */
  readonly #slots = new Set<number>();
  readonly #collectGarbage = garbageCollector();
  #unprinted = 0;
  /** Settles when the output of all jobs that have their place in the order of printing is printed. */
  #printed: Promise<void> = Promise.resolve();
  #failure: { readonly error: unknown } | undefined;
  #stopped = false;
  #wake = () => {};

  constructor(parts: BatchParts) {
    this.#parts = parts;
  }

  /**
   * Runs all jobs. After bad input, the jobs that were already submitted still finish. If output or the log cannot be
   * written, they are terminated.
   * @throws the first such error, once no job is left
   */
  async run(): Promise<void> {
    try {
      await this.#submitAll();
    } finally {
      await this.#until(() => this.#unprinted === 0);
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Terminates the jobs. They are not logged, so `--resume` runs them again. */
  stop(): void {
    this.#stopped = true;
    this.#parts.lists[Symbol.dispose]();
    this.#parts.runner.stop();
  }

  async #submitAll(): Promise<void> {
    const { lists, template, progress, skipped, window } = this.#parts;
    let seq = 0;
    for await (const args of lists) {
      const command = template.text({ args, seq: ++seq });
      const earlier = skipped(seq, command);
      if (earlier !== undefined) {
        progress.finished(seq, command, earlier, true);
        continue;
      }
      await this.#until(() => this.#slots.size < window() && this.#unprinted < MAX_UNPRINTED);
      // Jobs that end at once would keep the event loop in its poll phase, where it frees no handle and runs no timer.
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#stopped) return;
      this.#submit({ args, seq }, command);
    }
  }

  #submit(input: JobInput, command: string): void {
    const { runner, template, progress, keepOrder } = this.#parts;
    let slot = 1;
    while (this.#slots.has(slot)) slot++;
    this.#slots.add(slot);
    this.#unprinted++;
    this.#collectGarbage();
    const ended = runner
      .run(template.argv({ ...input, slot }))
      .catch((error: unknown) => this.#fail(error))
      .then((attempt) => {
        if (attempt !== undefined) progress.finished(input.seq, command, attempt, false);
        this.#slots.delete(slot);
        this.#wake();
        return attempt;
      });
    const takeTurn = () => {
      this.#printed = this.#printed.then(async () => this.#record(input.seq, command, await ended));
    };
    if (keepOrder) takeTurn();
    else void ended.then(takeTurn);
  }

  /** The log line follows the output, so that a job whose output was not printed is run again by `--resume`. */
  async #record(seq: number, command: string, attempt: Attempt | undefined): Promise<void> {
    const { output, log } = this.#parts;
    try {
      if (attempt === undefined || this.#failure !== undefined) return;
      await output.print(attempt.out, attempt.err);
      await log?.append({ ...attempt, seq, command, outputBytes: attempt.out.size });
    } catch (error) {
      this.#fail(error);
    } finally {
      attempt?.[Symbol.dispose]();
      this.#unprinted--;
      this.#wake();
    }
  }

  #fail(error: unknown): undefined {
    this.#failure ??= { error };
    this.stop();
    return undefined;
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}
