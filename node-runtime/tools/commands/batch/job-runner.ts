// Runs the jobs of a batch through `plumpos run`, and retries those that fail.
import { closeSync, openSync } from 'node:fs';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { callerIgnores } from '../../../common/cli/caller.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { SpawnError } from '../../../system/linux/process/posix-spawn.ts';
import type { JobTotals, JobView } from '../../../common/model/job/job.ts';
import type { DeputyReport } from './deputy-report.ts';
import { Deputy } from './deputy.ts';
import { finalView, wasRefused } from './final-view.ts';
import { hasFailed, type JobExit, PLUMPOS_FAILED } from './job-log.ts';
import type { JobOutput } from './output.ts';
import type { Place } from './place.ts';
import { type Spool, spoolWriteError } from './spool.ts';

export interface JobRequest {
  readonly argv: readonly string[];
  readonly seq: number;
  readonly slot: number;
  readonly stdin: Spool | undefined;
  readonly output: JobOutput;
  /** The PID of the previous try. If that ran out of memory, home looks for a larger member. */
  readonly retryOf?: number | undefined;
}

/** The last try at a job. */
export interface Attempt extends JobExit {
  readonly timedOut: boolean;
  /** False if the job was refused, or ended while it was queued. */
  readonly started: boolean;
  /** `-` if the job never had a host, or if the host was not asked for. */
  readonly host: string;
  readonly totals?: JobTotals | undefined;
  readonly isOutOfMemory?: boolean;
  /** Wall-clock milliseconds. */
  readonly startedAt: number;
  readonly endedAt: number;
}

export interface RunnerOptions {
  readonly place: Place;
  /** Options for `plumpos run`. */
  readonly runOptions: readonly string[];
  readonly tries: number;
  readonly timeoutMs: number | undefined;
  /** Whether to ask the agent for the host and the start time of each job. */
  readonly details: boolean;
  /** Whether the members may still be booting. A job that is refused is then submitted again. */
  readonly awaitsMembers?: (() => boolean) | undefined;
  /** Takes each warning of a deputy. */
  warn(text: string): void;
}

type Ending = JobExit &
  Pick<DeputyReport, 'started' | 'totals'> & { readonly pid: number | undefined; readonly timedOut: boolean };

const CANNOT_EXECUTE = 126;
const START_POLL_MS = 100;
const REFUSED_DELAY_MS = 5000;
const { SIGKILL, SIGTERM } = os.constants.signals;
/** The status of a job that home has ended because it was killed. */
const KILLED = 128 + SIGKILL;

export class JobRunner {
  readonly #options: RunnerOptions;
  readonly #deputies = new Set<Deputy>();
  /** PLUMPOS_PARENT makes each deputy end its job if this process is killed. */
  readonly #env = { ...process.env, PLUMPOS_PARENT: String(process.pid) };
  #newest: Deputy | undefined;
  #stopped = false;

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  /**
   * Runs a job until it succeeds or has no tries left. Resolves to undefined if {@link stop} interrupted it.
   * @throws PlumpError if no job can be started at all, if home has gone, or if the job's output could not be kept
   */
  async run(request: JobRequest): Promise<Attempt | undefined> {
    let retryOf: number | undefined;
    for (let tries = 1; !this.#stopped; ) {
      const submittedAt = Date.now();
      const { pid, ...exit } = await this.#try({ ...request, retryOf });
      const endedAt = Date.now();
      // With these results the deputy may have ended before its job did.
      const isInDoubt = [PLUMPOS_FAILED, KILLED].includes(exit.status) || exit.signal === SIGKILL || exit.timedOut;
      const isIgnored = !exit.started && callerIgnores(exit.signal, this.#env);
      const asks = pid !== undefined && !this.#stopped && (isInDoubt || isIgnored || this.#options.details);
      const view = asks ? await finalView(this.#options.place, pid, () => this.#stopped) : undefined;
      // A deputy starts with all signals enabled, so a hangup can end it before it has submitted its job.
      if (this.#stopped || (isIgnored && view === 'none')) continue;
      if (wasRefused(exit, view) && this.#options.awaitsMembers?.() === true) {
        await sleep(REFUSED_DELAY_MS);
        continue;
      }
      retryOf = pid;
      if (hasFailed(exit) && tries++ < this.#options.tries && !(isInDoubt && view === 'unknown')) continue;
      const job = typeof view === 'object' ? view : undefined;
      const startedAt = job ? Date.parse(job.started) : submittedAt;
      const outcome = { totals: exit.totals ?? totalsOf(job), isOutOfMemory: job?.cause === 'memory' };
      return { ...exit, ...outcome, host: job?.host ?? '-', startedAt, endedAt };
    }
    return undefined;
  }

  /** Waits until the job that was submitted last has left the queue, and returns that wall-clock time. */
  async lastStart(): Promise<number> {
    return (await this.#newest?.startTime(START_POLL_MS)) ?? 0;
  }

  /** Terminates the running and queued jobs, and starts no more. With `force`, those that go on are killed. */
  stop(force: boolean): void {
    this.#stopped = true;
    for (const deputy of this.#deputies) deputy.terminate(force || callerIgnores(SIGTERM, this.#env));
  }

  async #try(request: JobRequest): Promise<Ending> {
    const spools = request.output.nextTry();
    try {
      const { isHomeGone, writeErrno, warnings, ...ending } = await this.#runDeputy(request, spools);
      for (const warning of warnings) this.#options.warn(warning);
      if (writeErrno !== 0) throw spoolWriteError(writeErrno);
      if (isHomeGone) throw new HomeGoneError();
      return ending;
    } catch (cause) {
      if (cause instanceof PlumpError && !(cause instanceof SpawnError)) throw cause;
      if (!(cause instanceof SpawnError) || cause.reason !== 'E2BIG')
        throw new PlumpError('PLUMP_TOOL', `cannot start plumpos run: ${messageOf(cause)}`, { cause });
      spools[1]?.write(Buffer.from('plumpos batch: the command line is too long\n'), spools[1].size);
      return { pid: undefined, started: true, timedOut: false, status: CANNOT_EXECUTE, signal: 0 };
    }
  }

  async #runDeputy(
    { argv, seq, slot, stdin, retryOf }: JobRequest,
    spools: readonly Spool[],
  ): Promise<Ending & DeputyReport> {
    const { place, runOptions, timeoutMs } = this.#options;
    const retry = retryOf !== undefined && { PLUMPOS_RETRY_OF: String(retryOf) };
    const env = { ...this.#env, ...retry, PARALLEL_SEQ: String(seq), PARALLEL_JOBSLOT: String(slot) };
    using cleanUp = new DisposableStack();
    // Each try opens the block again, so that it reads from the start.
    const input = cleanUp.adopt(openSync(stdin ? `/proc/self/fd/${stdin.fd}` : '/dev/null', 'r'), closeSync);
    const fds = spools.map(({ fd }) => fd);
    const deputy = (this.#newest = new Deputy([...runOptions, '--', ...argv], env, [input, ...fds], { place }));
    this.#deputies.add(deputy);
    cleanUp.defer(() => void this.#deputies.delete(deputy));
    if (timeoutMs !== undefined) void deputy.limit(timeoutMs);
    const exit = await deputy.exit;
    const { pid, timedOut } = deputy;
    // A job that answers the timeout by exiting with 0 has still failed.
    return { ...exit, pid, timedOut, ...(timedOut && { status: 0, signal: exit.signal || SIGTERM }) };
  }
}

function totalsOf(job: JobView | undefined): JobTotals | undefined {
  if (job?.elapsedMs === undefined || job.cause === 'unstarted') return undefined;
  return { elapsedMs: job.elapsedMs, cpuMs: job.cpuMs, peakBytes: job.peakBytes ?? 0 };
}

/** The agent of this PC has stopped, or has left its cluster. */
export class HomeGoneError extends PlumpError {
  constructor() {
    super('PLUMP_REFUSED', 'the batch is incomplete, because the PlumpOS agent of this PC has stopped', {
      hint: 'once it runs again, --resume with the same --joblog runs the jobs that did not finish',
    });
  }
}
