// The main loop of a batch: keeps a bounded number of jobs submitted, and prints and logs each one when it ends.
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../../common/base/byte-text.ts';
import { garbageCollector } from './collect-garbage.ts';
import type { JobRecords, Persist } from './detachment.ts';
import type { HostedExit, LogEntry } from './job-log.ts';
import type { JobRecorder } from './log/job-recorder.ts';
import type { Attempt } from './attempt.ts';
import type { JobRunner } from './job-runner.ts';
import { type Buffering, JobOutput, type Output } from './output.ts';
import { type Job, pendingJobs, type Plan } from './pending-jobs.ts';
import type { Progress } from './progress.ts';
import type { ResultsDirectory } from './results-directory.ts';

export interface BatchParts {
  readonly plan: Plan;
  readonly runner: JobRunner;
  readonly output: Output;
  readonly progress: Progress;
  /** Adds jobs to the job log, if there is one. */
  readonly recorder: JobRecorder | undefined;
  /** If it is set, the output goes there instead of being printed. */
  readonly results: ResultsDirectory | undefined;
  readonly persistResult: Persist;
  /** Returns the maximum number of jobs that are running or queued. */
  window(): number;
  /** The user has chosen the window with -j. A job on a silent host may still run, so it counts towards that. */
  readonly isWindowStrict: boolean;
  readonly onStalled: ((count: number) => void) | undefined;
  readonly records: JobRecords | undefined;
  readonly keepOrder: boolean;
  readonly printsCommands: boolean;
  readonly buffering: Buffering;
  readonly delayMs: number | undefined;
}

/**
 * Each job whose output waits to be printed holds two descriptors, so no job starts while this many do.
 * A large -j raises the number to one and a half times its own.
 */
const MAX_UNPRINTED = 400;
/** How often the output of running jobs is printed with --line-buffer and -u. */
const FOLLOW_MS = 100;
/** How often the window is checked while no job ends. */
const RECOUNT_MS = 5000;
/** Each job leaves some 10 kB of garbage. */
const JOBS_PER_COLLECTION = 100;

export class Batch {
  readonly #parts: BatchParts;
  /** The values of {%} that are in use. */
  readonly #slots = new Set<number>();
  readonly #collectGarbage = garbageCollector(JOBS_PER_COLLECTION);
  /** In the order of the jobs. */
  readonly #unprinted = new Set<JobOutput>();
  /** Aborts when no more jobs are to be submitted. */
  readonly #closed = new AbortController();
  /** Settles when the output of all jobs that have their place in the order of printing is printed. */
  #printed: Promise<void> = Promise.resolve();
  /** The number of jobs that are printed but not yet in the log. */
  #unlogged = 0;
  /** The number of submitted jobs that wait for a silent host. */
  #stalled = 0;
  #largestWindow = 0;
  #failure: { readonly error: unknown } | undefined;
  #wake = () => {};

  constructor(parts: BatchParts) {
    this.#parts = parts;
  }

  /**
   * Runs all jobs. After bad input, the jobs that were already submitted still finish. If output or the log cannot be
   * written, or if home has gone, they are terminated.
   * @throws the first such error, once no job is left
   */
  async run(): Promise<void> {
    const timer = this.#parts.buffering === 'job' ? undefined : setInterval(() => this.#follow(), FOLLOW_MS);
    const recounts = setInterval(() => void this.#recount(), RECOUNT_MS);
    try {
      await this.#submitAll();
    } catch (error) {
      // Closing the input may have cut a row short.
      if (!this.#closed.signal.aborted) throw error;
    } finally {
      await this.#until(() => this.#unprinted.size === 0);
      this.#parts.recorder?.stopWaiting();
      await this.#until(() => this.#unlogged === 0);
      clearInterval(timer);
      clearInterval(recounts);
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Terminates the jobs. They are not logged, so `--resume` runs them again. */
  stop(force = false): void {
    this.#close();
    this.#parts.recorder?.stopWaiting();
    this.#parts.runner.stop(force);
  }

  /** Checks the window again. */
  wake(): void {
    this.#wake();
  }

  #close(): void {
    this.#closed.abort();
    this.#parts.plan.source[Symbol.dispose]();
    this.#wake();
  }

  async #submitAll(): Promise<void> {
    const { plan, progress, results, persistResult, runner, window, delayMs } = this.#parts;
    const { signal } = this.#closed;
    const skip = (job: Job, exit: HostedExit) => {
      progress.skipped(job, exit);
      results?.skip(job.seq, job.rows);
      this.#parts.records?.skipped(job, exit);
    };
    for await (const job of pendingJobs(plan, skip)) {
      await this.#until(() => signal.aborted || this.#hasRoom(window()));
      // Jobs that end at once would keep the event loop in its poll phase, where it frees no handle and runs no timer.
      await new Promise((resolve) => setImmediate(resolve));
      if (delayMs !== undefined)
        await sleep(Math.max(0, (await runner.lastStart()) + delayMs - Date.now()), undefined, { signal });
      if (signal.aborted) return;
      const directory = results && (await persistResult(() => results.claim(job.seq, job.rows)));
      if (signal.aborted) return;
      this.#submit(job, directory);
    }
  }

  async #recount(): Promise<void> {
    this.#stalled = await this.#parts.runner.countStalled();
    this.#parts.onStalled?.(this.#stalled);
    this.#wake();
  }

  #hasRoom(window: number): boolean {
    const backlog = this.#unprinted.size + this.#unlogged;
    this.#largestWindow = Math.max(this.#largestWindow, window);
    const limit = Math.min(window + this.#stalled, this.#parts.isWindowStrict ? this.#largestWindow : Infinity);
    return this.#slots.size < limit && backlog < Math.max(MAX_UNPRINTED, 1.5 * limit);
  }

  #submit(job: Job, directory: readonly string[] | undefined): void {
    const { plan, runner, keepOrder, buffering, records } = this.#parts;
    let slot = 1;
    while (this.#slots.has(slot)) slot++;
    const output = new JobOutput(plan.tagOf({ ...job, slot }), buffering !== 'job', records?.filesOf(job.seq));
    if (this.#parts.printsCommands) this.#parts.output.note(textOf(job.command));
    this.#slots.add(slot);
    this.#unprinted.add(output);
    this.#collectGarbage();
    const ended = runner
      .run({
        argv: plan.template.argv({ ...job, slot }),
        seq: job.seq,
        command: job.command,
        slot,
        stdin: job.block,
        output,
      })
      .catch((error: unknown) => this.#fail(error))
      .then((attempt) => {
        job.block?.[Symbol.dispose]();
        if (attempt !== undefined) this.#count(job, attempt);
        this.#slots.delete(slot);
        this.#wake();
        return attempt;
      });
    const takeTurn = () => {
      this.#printed = this.#printed.then(async () => this.#record(job, await ended, output, directory));
    };
    if (keepOrder) takeTurn();
    else void ended.then(takeTurn);
  }

  #count(job: Job, attempt: Attempt): void {
    this.#parts.records?.finished(job, attempt);
    const halt = this.#parts.progress.finished(job, attempt, this.#parts.plan.source.count);
    if (halt === 'now') this.stop(true);
    else if (halt === 'soon') this.#close();
  }

  /** Prints what the running jobs have written. With -k, only the oldest job may print. */
  #follow(): void {
    const { output, buffering, keepOrder } = this.#parts;
    if (!output.isIdle || this.#failure !== undefined) return;
    for (const job of [...this.#unprinted].slice(0, keepOrder ? 1 : undefined))
      output.print(job, buffering === 'line').catch((error: unknown) => this.#fail(error));
  }

  /** The log line follows the output, so that a job whose output was not printed is run again by `--resume`. */
  async #record(
    job: Job,
    attempt: Attempt | undefined,
    jobOutput: JobOutput,
    directory?: readonly string[],
  ): Promise<void> {
    const { output, results, persistResult, records } = this.#parts;
    try {
      if (attempt === undefined || this.#failure !== undefined) return records?.interrupted(job, jobOutput);
      // A job that was refused or lost has no result, and its stderr has the reason. `--resume` runs it again.
      const hasResult = attempt.started && attempt.loss === undefined;
      if (directory !== undefined && !hasResult) jobOutput.dropStdout();
      if (directory === undefined || !hasResult) await output.print(jobOutput);
      else await persistResult(() => results?.save(directory, jobOutput.captures));
      records?.printed(job, jobOutput, hasResult ? directory : undefined);
      const outputBytes = jobOutput.captures[0]?.size ?? 0;
      if (hasResult) void this.#log({ ...job, ...attempt, command: job.logged, outputBytes });
    } catch (error) {
      this.#fail(error);
    } finally {
      await output.discard(jobOutput);
      this.#unprinted.delete(jobOutput);
      this.#wake();
    }
  }

  /** The next job's output does not wait for the disk. */
  async #log(entry: LogEntry): Promise<void> {
    this.#unlogged++;
    await this.#parts.recorder?.add(entry).catch((error: unknown) => this.#fail(error));
    this.#unlogged--;
    this.#wake();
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
