// The process that runs one detached sweep. The supervisor starts it again until the sweep's end is on record.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ERROR_CODES, EXIT, messageOf, PlumpError } from '../../../common/base/errors.ts';
import { parseOptions } from '../../../common/cli/options.ts';
import { processIo } from '../../../common/cli/process-io.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { Store } from '../../client/store/store.ts';
import { type SweepRow, sweepDirectory, sweepRow } from '../../client/store/sweep-rows.ts';
import { BATCH_OPTIONS } from '../batch/batch-options.ts';
import { executeBatch } from '../batch/execute-batch.ts';
import { JobLog } from '../batch/job-log.ts';
import { HomeGoneError } from '../batch/job-runner.ts';
import { type BatchRequest, openBatch, settingsOf } from '../batch/open-batch.ts';
import { clusterPlace, type Place } from '../batch/place.ts';
import { Progress } from '../batch/progress.ts';
import { Spool } from '../batch/spool.ts';
import type { SweepLaunch } from './submit-sweep.ts';
import { awaitsMembers } from './surroundings.ts';
import { commitsOf, flushOutput, restoreLog, restoreOutput } from './sweep-commits.ts';
import { endSweep, removeLists, type SweepEnd } from './sweep-end.ts';

const POLL_INTERVAL_MS = 500;
const WAIT_INTERVAL_MS = 2000;
const CANCELLED: SweepEnd = { state: 'cancelled', status: ERROR_CODES.PLUMP_STOPPED };

/** Returns EXIT.tryAgain if the sweep was interrupted. */
export async function runSweepProcess(number: number): Promise<number> {
  using store = new Store();
  const launch = store.launchOf<SweepLaunch>(number);
  if (launch === undefined) return EXIT.done;
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, launch.env);
  process.umask(launch.umask);
  // The submitter's TMPDIR may disappear with her session.
  Spool.directory = sweepDirectory(store, number);
  if (sweepRow(store, number).ended === null) {
    const end = await new SweepRun(store, sweepRow(store, number), launch).run();
    if (end === undefined) return EXIT.tryAgain;
    flushOutput();
    endSweep(store, number, end);
  }
  const command = launch.request.options['on-end'];
  if (command !== undefined)
    await runEndCommand(command, sweepRow(store, number), path.join(sweepDirectory(store, number), 'on-end'));
  removeLists(store, number);
  return EXIT.done;
}

class SweepRun {
  readonly #store: Store;
  readonly #row: SweepRow;
  readonly #launch: SweepLaunch;
  readonly #stop = new AbortController();
  #isCancelled = false;
  /** Writes the progress to the store, once the jobs run. */
  #report = () => {};

  constructor(store: Store, row: SweepRow, launch: SweepLaunch) {
    this.#store = store;
    this.#row = row;
    this.#launch = launch;
  }

  /** Returns undefined if the sweep must continue later. */
  async run(): Promise<SweepEnd | undefined> {
    const own = processIo();
    const io = { ...own, signal: AbortSignal.any([own.signal, this.#stop.signal]) };
    const timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
    try {
      restoreOutput(this.#row);
      this.#poll();
      const status = await this.#execute(io);
      return { state: status === EXIT.done ? 'done' : 'failed', status };
    } catch (error) {
      if (this.#isCancelled) return CANCELLED;
      if (io.signal.aborted || error instanceof HomeGoneError) return undefined;
      io.err(`plumpos: ${messageOf(error)}`);
      return { state: 'failed', status: error instanceof PlumpError ? error.exitCode : 1, text: messageOf(error) };
    } finally {
      clearInterval(timer);
      this.#poll();
    }
  }

  async #execute(io: Io): Promise<number> {
    const { number, joblog, total, submitted } = this.#row;
    const request = withDefaults(this.#launch.request);
    const place = await this.#untilReady(request, io.signal);
    restoreLog(this.#row);
    using batch = await openBatch(request, place, io);
    await using log = await JobLog.open(joblog, 'keep', this.#launch.logBytes);
    const [progress, begun] = [new Progress(batch.settings.halt), performance.now()];
    this.#store.run("UPDATE sweeps SET state = 'running', text = NULL WHERE number = ?", number);
    let reported = -1;
    this.#report = () => {
      const { done, failed } = progress.counts;
      if (done === reported) return;
      const remainingMs = progress.remainingMs(total, performance.now() - begun);
      const end = remainingMs === undefined ? null : Math.round(Date.now() + remainingMs);
      this.#store.run(
        'UPDATE sweeps SET done = ?, failed = ?, expectedEnd = ? WHERE number = ?',
        done,
        failed,
        end,
        number,
      );
      reported = done;
    };
    const detached = { beginCommit: commitsOf(this.#store, number), awaitsMembers: () => awaitsMembers(submitted) };
    return await executeBatch(batch, { log, progress, detached }, io);
  }

  /** After a boot, the user's disk may not be mounted yet, and the members that she has named may be off. */
  async #untilReady(request: BatchRequest, signal: AbortSignal): Promise<Place> {
    const { number, directory, joblog } = this.#row;
    for (let shown = ''; ; await sleep(WAIT_INTERVAL_MS, undefined, { signal })) {
      signal.throwIfAborted();
      try {
        const missing = [directory, path.dirname(joblog)].find((each) => !existsSync(each));
        if (missing !== undefined) throw new PlumpError('PLUMP_INPUT', `the directory ${missing} does not exist`);
        process.chdir(directory);
        return await clusterPlace(settingsOf(request));
      } catch (error) {
        const update = "UPDATE sweeps SET state = 'waiting', expectedEnd = NULL, text = ? WHERE number = ?";
        if (shown !== messageOf(error)) this.#store.run(update, (shown = messageOf(error)), number);
      }
    }
  }

  #poll(): void {
    // The store disappears when the head leaves its cluster.
    if (!existsSync(this.#store.directory)) return this.#stop.abort();
    try {
      this.#isCancelled = sweepRow(this.#store, this.#row.number).isCancelled === 1;
      if (this.#isCancelled) this.#stop.abort();
      this.#report();
    } catch {
      // The next commit fails for the same reason, and stops the sweep.
    }
  }
}

/** An earlier release may have stored the request, without the options that were added since. */
function withDefaults(request: BatchRequest): BatchRequest {
  const { values } = parseOptions(BATCH_OPTIONS, [], { env: {}, config: {} });
  return { ...request, options: { ...values, ...request.options } };
}

/**
 * It is an ordinary process, because a job could not use the set-ID programs that deliver mail.
 * @param log gets its output, which may repeat that of the sweep
 */
async function runEndCommand(command: string, { number, state, status, directory }: SweepRow, log: string) {
  const { PLUMPOS_CALLER_LIMITS: _limits, ...rest } = process.env;
  const env = { ...rest, SWEEP_NUMBER: `${number}`, SWEEP_STATE: state, SWEEP_STATUS: `${status}` };
  const output = openSync(log, 'w');
  const child = spawn('/bin/sh', ['-c', command], { cwd: directory, env, stdio: ['ignore', output, output] });
  closeSync(output);
  const problem = await once(child, 'exit').then(
    ([code, signal]: unknown[]) => (code === 0 ? undefined : `ended with ${String(code ?? signal)}; see ${log}`),
    (error: unknown) => `cannot be started in ${directory}: ${messageOf(error)}`,
  );
  if (problem !== undefined) process.stderr.write(`plumpos batch: the command of --on-end ${problem}\n`);
}
