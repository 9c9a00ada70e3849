// Starts jobs for the web page with `plumpos run`, and reads their output.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { open, readlink } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { systemClock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import type { JobsClient } from '../client/jobs-client.ts';
import { commandMessage } from './command-message.ts';
import type { Io } from '../../common/cli/verb.ts';
import type { Runs, StartRequest } from './web-cluster.ts';
import type { Output, RunRow } from './wire.ts';

/** The number of ended jobs that stay listed. Their output files are never deleted. */
const MAX_ENDED = 20;
const MAX_OUTPUT_BYTES = 64 * 1024;
/** The form stays open for at most this long while the job may still be refused. */
const START_POLLING = { intervalMs: 50, timeoutMs: 10_000 } as const;

type AgentJobs = Pick<JobsClient, 'list' | 'wait'>;

/** Each job has its own session and writes to a file, so it keeps running when the server stops. */
export class LocalRuns implements Runs {
  readonly directory: string;
  readonly outputDirectory: string;
  readonly #jobs: AgentJobs;
  readonly #env: Io['env'];
  readonly #runs = new Map<number, RunRow>();

  constructor(outputDirectory: string, { cwd, env }: Pick<Io, 'cwd' | 'env'>, jobs: AgentJobs) {
    this.directory = cwd;
    this.outputDirectory = outputDirectory;
    this.#env = env;
    this.#jobs = jobs;
    // Without the directory there is no such job, and without an agent the page says so itself.
    this.#adoptRunning().catch(() => {});
  }

  async start(request: StartRequest): Promise<RunRow> {
    const run = await this.#spawn(request);
    const status = () => this.#runs.get(run.pid)?.status;
    const isAccepted = async () =>
      (await this.#jobs.list().catch(() => [])).some(({ pid, state }) => pid === run.pid && state !== 'starting');
    await pollUntil(async () => status() !== undefined || (await isAccepted()), {
      clock: systemClock(),
      ...START_POLLING,
    });
    if ((status() ?? 0) === 0 || !(await this.#isUnstarted(run.pid))) return run;
    const message = commandMessage(readFileSync(run.file, 'utf8'));
    this.#runs.delete(run.pid);
    throw new PlumpError('PLUMP_REFUSED', message);
  }

  /** Only home can tell that a program has not run. Without its answer, the job counts as started. */
  #isUnstarted(pid: number): Promise<boolean> {
    return this.#jobs.wait(pid).then(
      ({ cause }) => cause === 'unstarted',
      (error: unknown) => error instanceof PlumpError && error.code === 'PLUMP_REFUSED',
    );
  }

  /** The jobs that an earlier server has started write to the same directory. */
  async #adoptRunning(): Promise<void> {
    const follow = async (run: RunRow) => {
      this.#runs.set(run.pid, run);
      let status: number | undefined;
      while (status === undefined) ({ status } = await this.#jobs.wait(run.pid));
      this.#ended(run, status);
    };
    const directory = realpathSync(this.outputDirectory);
    for (const { pid, argv } of await this.#jobs.list()) {
      const file = await readlink(`/proc/${pid}/fd/1`).catch(() => '');
      if (path.dirname(file) === directory)
        follow({ pid, command: argv.join(' '), file }).catch(() => this.#runs.delete(pid));
    }
  }

  async #spawn({ command, argv, directory, options }: StartRequest): Promise<RunRow> {
    const cwd = path.resolve(
      this.directory,
      directory.replace(/^~(?=\/|$)/, () => this.#env['HOME'] ?? '~'),
    );
    if (statSync(cwd, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new PlumpError('PLUMP_USAGE', `there is no directory ${cwd}`);
    const { file, descriptor } = this.#createOutput();
    try {
      const child = spawn('plumpos', ['run', '--no-tty', ...options, '--', ...argv], {
        cwd,
        env: { ...this.#env, PWD: cwd },
        detached: true,
        stdio: ['ignore', descriptor, descriptor],
      });
      await once(child, 'spawn');
      // `plumpos run` becomes the deputy, so its PID is the job's.
      const run = { pid: child.pid as number, command, file };
      this.#runs.set(run.pid, run);
      child.on('exit', (code, signal) => this.#ended(run, code ?? 128 + os.constants.signals[signal ?? 'SIGKILL']));
      child.unref();
      return run;
    } catch (cause) {
      rmSync(file);
      throw new PlumpError('PLUMP_TOOL', `cannot start 'plumpos run' in ${cwd}: ${messageOf(cause)}`, { cause });
    } finally {
      closeSync(descriptor);
    }
  }

  list(): readonly RunRow[] {
    return [...this.#runs.values()].toReversed();
  }

  async output(pid: number): Promise<Output> {
    const run = this.#runs.get(pid);
    if (run === undefined) throw new PlumpError('PLUMP_REFUSED', `job ${pid} was not started from this page`);
    await using file = await open(run.file, 'r');
    const skippedBytes = Math.max(0, (await file.stat()).size - MAX_OUTPUT_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_OUTPUT_BYTES), { position: skippedBytes });
    return { text: buffer.toString('utf8', 0, bytesRead), skippedBytes };
  }

  /** In append mode the deputy writes the file at home, so the output appears at once wherever the job runs. */
  #createOutput(): { readonly file: string; readonly descriptor: number } {
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const file = path.join(this.outputDirectory, `${time}-${randomBytes(3).toString('hex')}.log`);
    mkdirSync(this.outputDirectory, { recursive: true, mode: 0o700 });
    return { file, descriptor: openSync(file, 'ax', 0o600) };
  }

  #ended(run: RunRow, status: number): void {
    this.#runs.set(run.pid, { ...run, status });
    const ended = this.list().filter((listed) => listed.status !== undefined && listed.pid !== run.pid);
    for (const { pid } of ended.slice(MAX_ENDED - 1)) this.#runs.delete(pid);
  }
}
