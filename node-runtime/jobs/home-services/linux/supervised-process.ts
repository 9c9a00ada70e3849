// Keeps a helper process running across crashes of the helper and of the agent.
import { type ChildProcess, spawn } from 'node:child_process';
import { openSync, closeSync, rmSync } from 'node:fs';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import { pollAfter } from '../../../common/base/paced-polls.ts';
import { processState } from '../../../system/linux/process/process-state.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { replaceFile } from '../../../system/linux/files/replace-file.ts';

/** A helper process that outlives the agent. */
export interface SupervisedProcessSpec {
  readonly file: string;
  readonly args: readonly string[];
  /** Holds the pid and start time for the next agent. The process's output goes to this path plus `.log`. */
  readonly pidFile: string;
  /** Called after each restart, because the process has lost its state. */
  readonly restarted?: () => void;
}

const POLL_INTERVAL_MS = 1000;
const SIGTERM_WAIT_MS = 3000;

/** Starts the process or adopts the one that a dead agent left, and restarts it when it exits. Disposing stops it. */
export class SupervisedProcess implements AsyncDisposable {
  readonly #spec: SupervisedProcessSpec;
  readonly #clock: Clock;
  readonly #log: Log;
  #timer: Disposable | undefined;
  /** True while the process is our child, whose exit is an event. An adopted process has to be polled. */
  #isChild = false;
  #closed = false;

  constructor(spec: SupervisedProcessSpec, clock: Clock, log: Log) {
    this.#spec = spec;
    this.#clock = clock;
    this.#log = log;
    if (runningPid(spec.pidFile) === undefined) this.#start();
    this.#watch();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    const pid = runningPid(this.#spec.pidFile);
    if (pid !== undefined) await terminate(pid, this.#spec.pidFile, this.#clock);
    rmSync(this.#spec.pidFile, { force: true });
    rmSync(`${this.#spec.pidFile}.log`, { force: true });
  }

  #start(): void {
    const { file, args, pidFile } = this.#spec;
    const out = openSync(`${pidFile}.log`, 'w', 0o600);
    const child: ChildProcess = spawn(file, [...args], { detached: true, stdio: ['ignore', out, out], cwd: '/' });
    closeSync(out);
    child.on('error', (error) => this.#log.error(`cannot start ${file}`, { error: error.message }));
    child.unref();
    const pid = child.pid ?? 0;
    try {
      replaceFile(pidFile, `${pid} ${processState(pid)?.start ?? ''}`, 0o600);
    } catch (error) {
      // Without the pid file, the next agent would start a second instance.
      child.kill('SIGKILL');
      throw error;
    }
    this.#isChild = true;
    const ended = () => {
      this.#isChild = false;
      this.#watch();
    };
    child.once('exit', ended);
    child.once('error', ended);
  }

  #restart(): void {
    try {
      this.#start();
    } catch (error) {
      return this.#log.warn(`cannot restart ${this.#spec.file} yet`, { error: messageOf(error) });
    }
    this.#spec.restarted?.();
  }

  #watch(): void {
    if (this.#isChild || this.#closed) return;
    this.#timer?.[Symbol.dispose]();
    const check = () => {
      if (runningPid(this.#spec.pidFile) === undefined) {
        this.#log.warn(`${this.#spec.file} exited; restarting it`, { said: logTail(this.#spec.pidFile) });
        this.#restart();
      }
      this.#watch();
    };
    this.#timer = pollAfter(this.#clock, POLL_INTERVAL_MS, check, { evenAtRest: true });
  }
}

/** Returns the pid in the file if that process still runs. */
function runningPid(pidFile: string): number | undefined {
  const [pid, start] = readText(pidFile).split(' ');
  const now = processState(Number(pid))?.start;
  return now !== undefined && now === start ? Number(pid) : undefined;
}

async function terminate(pid: number, pidFile: string, clock: Clock): Promise<void> {
  process.kill(pid, 'SIGTERM');
  const limit = clock.now() + SIGTERM_WAIT_MS;
  while (runningPid(pidFile) !== undefined) {
    if (clock.now() > limit) process.kill(pid, 'SIGKILL');
    await new Promise<void>((resolve) => void clock.after(20, resolve));
  }
}

function logTail(pidFile: string): string {
  return readText(`${pidFile}.log`).trim().split('\n').slice(-3).join(' | ');
}
