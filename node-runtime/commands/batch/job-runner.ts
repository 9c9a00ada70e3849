// Runs the jobs of a batch through `plumpos run`, and retries those that fail.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import os from 'node:os';
import { messageOf, PlumpError } from '../../base/errors.ts';
import type { JobsClient } from '../../client/jobs-client.ts';
import type { JobView } from '../../model/job.ts';
import { hasFailed, type JobExit } from './job-log.ts';
import { Spool } from './output.ts';

/** The last attempt at a job. Disposing it deletes its output. */
export interface Attempt extends JobExit, Disposable {
  readonly out: Spool;
  readonly err: Spool;
  /** `-` if the job never had a host, or if the host was not asked for. */
  readonly host: string;
  /** Wall-clock milliseconds. */
  readonly startedAt: number;
  readonly endedAt: number;
}

export interface RunnerOptions {
  readonly jobs: Pick<JobsClient, 'wait'>;
  /** Options for `plumpos run`. */
  readonly runOptions: readonly string[];
  readonly tries: number;
  /** Whether to ask the agent for the host and the start time of each job. */
  readonly details: boolean;
}

/** The status of `plumpos run` for a job that was lost or could not be started. */
const PLUMPOS_FAILED = 125;
const CANNOT_EXECUTE = 126;
const { SIGKILL } = os.constants.signals;

export class JobRunner {
  readonly #options: RunnerOptions;
  readonly #deputies = new Set<ChildProcess>();
  /** PLUMPOS_PARENT makes each deputy end its job if this process is killed. */
  readonly #env = { ...process.env, PLUMPOS_PARENT: String(process.pid) };
  #stopped = false;

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  /**
   * Runs a job until it succeeds or has no tries left. Resolves to undefined if {@link stop} interrupted it.
   * @throws PlumpError if no job can be started at all
   */
  async run(argv: readonly string[]): Promise<Attempt | undefined> {
    for (let tries = 1; !this.#stopped; tries++) {
      const { attempt, isOver } = await this.#attempt(argv);
      if (!this.#stopped && (!hasFailed(attempt) || tries >= this.#options.tries || !isOver)) return attempt;
      attempt[Symbol.dispose]();
    }
    return undefined;
  }

  /** Terminates the running and queued jobs, and starts no more. */
  stop(): void {
    this.#stopped = true;
    for (const deputy of this.#deputies) deputy.kill('SIGTERM');
  }

  async #attempt(argv: readonly string[]): Promise<{ attempt: Attempt; isOver: boolean }> {
    using spools = new DisposableStack();
    const [out, err] = [spools.use(new Spool()), spools.use(new Spool())];
    const submittedAt = Date.now();
    const { pid, ...exit } = await this.#deputy(argv, out, err);
    const endedAt = Date.now();
    // With these results the deputy may have ended before its job did.
    const isInDoubt = exit.status === PLUMPOS_FAILED || exit.signal === SIGKILL;
    const asks = pid !== undefined && !this.#stopped && (isInDoubt || this.#options.details);
    const view = asks ? await this.#finalView(pid) : undefined;
    const job = view === 'unknown' ? undefined : view;
    const startedAt = job === undefined ? submittedAt : Date.parse(job.started);
    const kept = spools.move();
    const attempt = { ...exit, out, err, host: job?.host ?? '-', startedAt, endedAt };
    return {
      attempt: { ...attempt, [Symbol.dispose]: () => kept.dispose() },
      isOver: !isInDoubt || view !== 'unknown',
    };
  }

  async #deputy(argv: readonly string[], out: Spool, err: Spool): Promise<JobExit & { pid: number | undefined }> {
    const args = ['run', '--no-tty', ...this.#options.runOptions, '--', ...argv];
    let deputy: ChildProcess | undefined;
    try {
      deputy = spawn('plumpos', args, { env: this.#env, stdio: ['ignore', out.fd, err.fd] });
      this.#deputies.add(deputy);
      const [status, signal] = (await once(deputy, 'exit')) as [number | null, NodeJS.Signals | null];
      return { pid: deputy.pid, status: status ?? 0, signal: signal === null ? 0 : os.constants.signals[signal] };
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'E2BIG')
        throw new PlumpError('PLUMP_TOOL', `cannot start plumpos run: ${messageOf(cause)}`, { cause });
      writeSync(err.fd, 'plumpos batch: the command line is too long\n');
      return { pid: undefined, status: CANNOT_EXECUTE, signal: 0 };
    } finally {
      if (deputy !== undefined) this.#deputies.delete(deputy);
    }
  }

  /**
   * Waits until home has ended the job of a deputy that has exited, which includes fencing a silent host. Returns
   * undefined if there never was a job, and `unknown` if the agent does not answer, so that the job may still be running.
   */
  async #finalView(pid: number): Promise<JobView | 'unknown' | undefined> {
    try {
      for (;;) {
        const view = await this.#options.jobs.wait(pid);
        if (view.status !== undefined) return view;
        if (this.#stopped) return 'unknown';
      }
    } catch (error) {
      return error instanceof PlumpError && error.code === 'PLUMP_REFUSED' ? undefined : 'unknown';
    }
  }
}
