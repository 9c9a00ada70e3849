// One try at a job of a batch: the process of its `plumpos run`.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobExit } from './job-log.ts';
import type { Place } from './place.ts';

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 3000;
/** How often the agent is asked whether a job with a timeout has left the queue. */
const QUEUE_POLL_MS = 1000;

export class Deputy {
  /** Rejects if `plumpos run` cannot be started. */
  readonly exit: Promise<JobExit>;
  readonly #child: ChildProcess;
  readonly #place: Place;
  readonly #ended = new AbortController();
  readonly #spawnedAt = Date.now();
  #endedAt: number | undefined;
  timedOut = false;

  /** Inside a job, `plumpos run` becomes the program. It then gets a process group, so that its children end with it. */
  constructor(args: readonly string[], env: NodeJS.ProcessEnv, stdio: ('ignore' | number)[], place: Place) {
    this.#place = place;
    this.#child = spawn('plumpos', ['run', '--no-tty', ...args], { env, stdio, detached: place.jobs === undefined });
    this.exit = this.#wait();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Asks the job to end. With `force`, it is killed if it does not. */
  terminate(force: boolean): void {
    this.#signal('SIGTERM');
    if (force) void this.#sleep(GRACE_MS).then(() => this.#signal('SIGKILL'));
  }

  /** Terminates the job once it has run this long. The time in the queue does not count. */
  async limit(ms: number): Promise<void> {
    await this.#sleep(ms);
    await this.#sleep((await this.startTime(QUEUE_POLL_MS)) + ms - Date.now());
    this.timedOut = this.#endedAt === undefined;
    this.terminate(true);
  }

  /** Waits until the job has left the queue, and returns that wall-clock time. For a job that is over, its end will do. */
  async startTime(pollMs: number): Promise<number> {
    if (this.#place.jobs === undefined) return this.#spawnedAt;
    while (this.#endedAt === undefined) {
      const job = (await this.#place.listJobs()).find(({ pid }) => pid === this.pid);
      if (job !== undefined && job.state !== 'queued' && job.state !== 'starting') return Date.parse(job.started);
      await this.#sleep(pollMs);
    }
    return this.#endedAt;
  }

  async #wait(): Promise<JobExit> {
    try {
      const [status, signal] = (await once(this.#child, 'exit')) as [number | null, NodeJS.Signals | null];
      return { status: status ?? 0, signal: signal === null ? 0 : os.constants.signals[signal] };
    } finally {
      this.#endedAt = Date.now();
      this.#ended.abort('ended');
    }
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#endedAt !== undefined || this.pid === undefined) return;
    try {
      process.kill(this.#place.jobs === undefined ? -this.pid : this.pid, signal);
    } catch {
      // It has just ended.
    }
  }

  /** Returns early when the deputy ends. */
  #sleep(ms: number): Promise<void> {
    return sleep(Math.max(0, ms), undefined, { signal: this.#ended.signal }).catch(() => {});
  }
}
