// One try at a job of a batch. It has a `plumpos run` of its own, or takes over that of a command that has succeeded.
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { WaitStatus } from '../../../../system/linux/process/posix-spawn.ts';
import { C_CONSTANTS } from '../../../../common/model/c-constants.ts';
import { type BatchTask, batchTaskVariables, MAX_SHORT_MS } from '../../../../common/model/job/batch-task.ts';
import { DeputyProcess } from './deputy-process.ts';
import { decodeReport, type DeputyReport } from './deputy-report.ts';
import type { JobExit } from '../job-log.ts';
import type { Place } from '../place.ts';

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 3000;
/** The time that home then has to kill the job. */
const HOME_KILL_MS = 2000;
/** How often a job with a timeout is checked while it is queued or its host is silent. */
const QUEUE_POLL_MS = 1000;
/** The result of a job arrives within this time after its host answers again. */
const RECONNECT_MS = 30_000;
/** The descriptor after stderr. */
const REPORT_FD = 3;

export interface DeputyOptions {
  readonly place: Place;
  readonly task: BatchTask;
  readonly cwd?: string;
  /** Signals reach all of the job's foreground processes, and not only its program. */
  readonly signalsGroup?: boolean;
  /** Called when the job has its turn. It starts only if the result is true. */
  readonly confirm?: () => Promise<boolean>;
  /** Called when a job with `confirm` has its place in home's queue. It may be called again. */
  readonly onEntered?: () => void;
  /** Called when the job begins or ceases to wait for a CPU. */
  readonly onQueued?: (isQueued: boolean) => void;
  readonly onStarted?: () => void;
  readonly onWarning: (text: string) => void;
  /** Takes the job if it could run a next command, just before {@link Deputy.exit} resolves. */
  readonly onIdle?: (idle: DeputyProcess) => void;
}

export interface Command {
  readonly argv: readonly string[];
  /** Those that differ from one command to the next. */
  readonly variables: Readonly<Record<string, string>>;
  /** This process's descriptors for its stdout and stderr. */
  readonly outputs: readonly number[];
}

function hasGroup({ place, signalsGroup }: DeputyOptions): boolean {
  return place.jobs === undefined || signalsGroup === true;
}

export class Deputy {
  readonly pid: number;
  readonly exit: Promise<JobExit & DeputyReport>;
  readonly #process: DeputyProcess;
  readonly #options: DeputyOptions;
  readonly #place: Place;
  readonly #hasGroup: boolean;
  readonly #exit = Promise.withResolvers<JobExit & DeputyReport>();
  /** Only a try that waits for something needs it. */
  #ended: AbortController | undefined;
  readonly #spawnedAt = Date.now();
  #report = '';
  #startedAt: number | undefined;
  #endedAt: number | undefined;
  /** Why the batch has ended the job. */
  endedBy: 'timeout' | 'user' | undefined;

  /**
   * Inside a job, the program is a child of `plumpos run`. They then get a process group, so that all end together.
   * @throws SpawnError if `plumpos run` cannot be started
   */
  static spawn(args: readonly string[], env: NodeJS.ProcessEnv, stdio: readonly number[], options: DeputyOptions) {
    const { place, cwd, confirm, onIdle } = options;
    const program = {
      file: 'plumpos',
      args: ['run', '--no-tty', ...args],
      env: {
        ...env,
        ...(place.jobs !== undefined && batchTaskVariables(options.task)),
        PLUMPOS_DETACH: undefined,
        [C_CONSTANTS.BATCH_REPORT_VARIABLE]: String(REPORT_FD),
        [C_CONSTANTS.INNER_VARIABLE]: place.jobs === undefined ? '0' : '1',
        [C_CONSTANTS.CONFIRM_VARIABLE]: confirm && '1',
        [C_CONSTANTS.REUSE_VARIABLE]: onIdle && '1',
      },
      ...(cwd !== undefined && { cwd }),
      isDetached: hasGroup(options),
    };
    return new Deputy(new DeputyProcess(program, stdio), options);
  }

  /** Gives an idle job a command. If the result is not `started`, the command has certainly not run. */
  static goOn(idle: DeputyProcess, { argv, variables, outputs: [out, err] }: Command, options: DeputyOptions): Deputy {
    const env = Object.entries({ ...variables, ...batchTaskVariables(options.task) });
    const records = [...env.map(([name, value]) => `env=${name}=${value}`), ...argv.map((arg) => `arg=${arg}`)];
    // An argument with a NUL needs a new job, because `spawn` reports that error.
    idle.answer(argv.some((arg) => arg.includes('\0')) ? [] : [`out=${out}`, `err=${err}`, ...records]);
    return new Deputy(idle, options);
  }

  private constructor(process: DeputyProcess, options: DeputyOptions) {
    this.#process = process;
    this.#options = options;
    this.#place = options.place;
    this.#hasGroup = hasGroup(options);
    this.pid = process.pid;
    this.exit = this.#exit.promise;
    process.listener = { onLine: (line) => this.#actOn(line), onExit: (exit) => this.#end(exit) };
    if (process.hasExited) this.#end({ status: 0, signal: 0 });
  }

  /** Asks the job to end. With `force`, it is killed if it does not. */
  terminate(force: boolean, graceMs = GRACE_MS): void {
    this.signal('SIGTERM');
    if (force) void this.#sleep(graceMs).then(() => this.#destroy());
  }

  /** Asks home to kill the job. If the deputy were killed first, the history would show the job as lost. */
  async #destroy(): Promise<void> {
    const { jobs } = this.#place;
    if (jobs !== undefined && this.#endedAt === undefined) {
      jobs.signal(this.pid, os.constants.signals.SIGKILL).catch(() => {});
      await this.#sleep(HOME_KILL_MS);
    }
    this.signal('SIGKILL');
  }

  /** Terminates the job once it has run this long. The time in the queue does not count. */
  async limit(ms: number): Promise<void> {
    await this.#sleep(ms);
    await this.#sleep((await this.startTime(QUEUE_POLL_MS)) + ms - Date.now());
    await this.whileHostIsSilent();
    this.kill('timeout');
  }

  /** Ends the job, which then counts as failed. */
  kill(by: 'timeout' | 'user' = 'user'): void {
    if (this.#endedAt !== undefined || this.endedBy === 'user') return;
    this.endedBy = by;
    this.terminate(true);
  }

  /** A job whose host does not answer may have finished in time, so a time limit awaits its return or its loss. */
  async whileHostIsSilent(): Promise<void> {
    if (await this.untilHostAnswers()) await this.#sleep(RECONNECT_MS);
  }

  /** Returns whether it has had to wait. */
  async untilHostAnswers(): Promise<boolean> {
    const isSilent = async () =>
      this.#endedAt === undefined &&
      (await this.#place.listJobs()).some(({ pid, state }) => pid === this.pid && state === 'lost');
    if (!(await isSilent())) return false;
    while (await isSilent()) await this.#sleep(QUEUE_POLL_MS);
    return true;
  }

  /** Waits until the job has left the queue, and returns that wall-clock time. For a job that is over, its end will do. */
  async startTime(pollMs: number): Promise<number> {
    if (this.#place.jobs === undefined) return this.#spawnedAt;
    while (this.#startedAt === undefined && this.#endedAt === undefined) await this.#sleep(pollMs);
    return this.#startedAt ?? this.#endedAt ?? this.#spawnedAt;
  }

  #actOn(line: string): void {
    const { confirm, onEntered, onQueued, onStarted, onWarning } = this.#options;
    const [name = ''] = line.split(' ', 1);
    const text = line.slice(name.length + 1);
    this.#report += `${line}\n`;
    if (name === 'started') this.#startedAt ??= Date.now();
    if (name === 'started') onStarted?.();
    if (name === 'host') this.#process.host = text;
    if (name === 'warning') onWarning(text);
    if (name === 'entered') onEntered?.();
    if (name === 'waiting' || name === 'starting') onQueued?.(text === 'cpu' || text === 'limit');
    if (name === 'done') this.#takeOffer(text);
    if (name === 'confirm')
      void confirm?.().then((mayStart) => (mayStart ? this.#process.confirmStart() : this.signal('SIGKILL')));
  }

  /** The command has succeeded. If its job is not wanted, that ends as any other does. */
  #takeOffer(usage: string): void {
    const [startedAt, { onIdle }] = [this.#startedAt, this.#options];
    const elapsedMs = Date.now() - (startedAt ?? 0);
    if (startedAt === undefined || onIdle === undefined || this.endedBy !== undefined || elapsedMs >= MAX_SHORT_MS)
      return this.#process.answer();
    const [cpuMs = 0, residentKB = 0] = usage.split(' ').map(Number);
    const totals = { elapsedMs, cpuMs, peakBytes: 1024 * residentKB };
    this.#process.listener = undefined;
    this.#end({ status: 0, signal: 0 }, { totals, outlasted: { host: this.#process.host, startedAt } });
    onIdle(this.#process);
  }

  #end({ status, signal }: WaitStatus, known?: Partial<DeputyReport>): void {
    const report = decodeReport(this.#report);
    const killedBy = report.signal || signal;
    this.#endedAt = Date.now();
    this.#ended?.abort('ended');
    this.#exit.resolve({ ...report, ...known, status: killedBy === 0 ? status : 0, signal: killedBy });
  }

  signal(signal: NodeJS.Signals | number, toGroup = this.#hasGroup): void {
    // After the end, the PID is free or serves another command.
    if (this.#endedAt !== undefined) return;
    try {
      process.kill(toGroup ? -this.pid : this.pid, signal);
    } catch {
      // It has just ended.
    }
  }

  /** Returns early when the deputy ends. */
  #sleep(ms: number): Promise<void> {
    if (this.#endedAt !== undefined) return Promise.resolve();
    this.#ended ??= new AbortController();
    return sleep(Math.max(0, ms), undefined, { signal: this.#ended.signal }).catch(() => {});
  }
}
