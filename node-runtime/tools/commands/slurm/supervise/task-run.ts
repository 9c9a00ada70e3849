// One try at a Slurm job, from the start of its deputy to its result.
import { setTimeout as sleep } from 'node:timers/promises';
import os from 'node:os';
import path from 'node:path';
import { withoutControls } from '../../../../common/base/controls.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import { queriesJobs } from '../../../../common/guesses/submitting-script.ts';
import type { JobView } from '../../../../common/model/job/job.ts';
import { lacksSpace } from '../../../client/store/full-disk.ts';
import { Deputy } from '../../batch/deputy/deputy.ts';
import { type FinalView, finalView, wasLost, wasRefused } from '../../batch/final-view.ts';
import { hasFailed, PLUMPOS_FAILED } from '../../batch/job-log.ts';
import type { Place } from '../../batch/place.ts';
import { filePath } from '../file-pattern.ts';
import { asksForRequeue, readRefusal, readSteps, signalSteps, type Step } from '../job-directory.ts';
import { startVariables, taskVariables } from '../job-variables.ts';
import { missedCommand, NO_MODULE_VARIABLE } from '../replaced-path.ts';
import { idText, type JobLaunch, type State, type Task, type TaskRow } from '../tasks.ts';
import { directoryFault, filesTrouble, TaskFiles } from './task-files.ts';
import type { JobLabel } from '../../../../common/model/job/job-label.ts';
import { updateList } from './listed-files.ts';

/** The time between SIGTERM and SIGKILL, which is Slurm's default KillWait. */
const KILL_WAIT_MS = 30_000;
const LIST_RETRY_MS = 250;
/** A deputy that hangs before home's queue, as on a dead mount, holds up the next job for this long. */
const MAX_ENTRY_MS = 30_000;

/** How the job's log words each reason for which the supervisor ends it. */
const END_CAUSES = { CANCELLED: '', TIMEOUT: ' DUE TO TIME LIMIT', REQUEUED: ' DUE TO JOB REQUEUE' } as const;

export interface Result
  extends Partial<Pick<TaskRow, 'status' | 'signal' | 'host' | 'cpuMs' | 'peakBytes' | 'reason'>> {
  /** PENDING if the job has not started and is to be submitted again. */
  readonly state: State;
  /** The program has certainly not run. */
  readonly wasRefused?: boolean;
  /** Why it was refused, if that can pass. */
  readonly trouble?: string | undefined;
  /** Its host or its home has gone down, or its output has met a full disk, so --requeue applies. */
  readonly isLost?: boolean;
  /** Where home could not write one of its files for lack of space. */
  readonly fullDirectory?: string;
  /** It runs again once that directory has more space, however often it has been requeued. */
  readonly awaitsSpace?: boolean;
  /** The job has called `scontrol requeue` for itself. */
  readonly asksForRequeue?: boolean;
  readonly steps?: readonly Step[];
}

export const HOME_DOWN: Result = { state: 'FAILED', status: PLUMPOS_FAILED, reason: 'NodeDown', isLost: true };

/** Commits the start with the deputy's PID, or returns undefined if the job must not start. */
type RecordStart = (pid: number) => { readonly flushed: Promise<void> } | undefined;
type Exit = Awaited<Deputy['exit']>;

export class TaskRun {
  readonly task: Task;
  readonly result: Promise<Result>;
  /** Resolves when the job has its place in home's queue, will never get one, or has taken too long. */
  readonly entered: Promise<unknown>;
  readonly #launch: JobLaunch;
  readonly #entered = Promise.withResolvers<void>();
  #deputy: Deputy | undefined;
  #files: TaskFiles | undefined;
  /** On the monotonic clock. */
  #startedAt: number | undefined;
  #hasWarned = false;
  #sentWarning: number | undefined;
  #isOverdue = false;
  #hasExited = false;
  #endedAs: keyof typeof END_CAUSES | undefined;

  /** @param previous the run that must enter home's queue first. Deputies that start together reach it in any order. */
  constructor(task: Task, launch: JobLaunch, place: Place, recordStart: RecordStart, previous?: TaskRun) {
    this.task = task;
    this.#launch = launch;
    this.result = this.#run(place, recordStart, previous?.entered).catch((error: unknown): Result => {
      const failure = launchFailure(messageOf(error));
      if (this.#startedAt !== undefined) return { ...failure, wasRefused: false };
      return { ...failure, trouble: lacksSpace(error) ? messageOf(error) : filesTrouble(task, launch) };
    });
    this.entered = Promise.race([this.#entered.promise, this.result]);
  }

  get hasStarted(): boolean {
    return this.#startedAt !== undefined;
  }

  get elapsedMs(): number {
    return this.#startedAt === undefined ? 0 : performance.now() - this.#startedAt;
  }

  get isCancelled(): boolean {
    return this.#endedAs === 'CANCELLED';
  }

  cancel(): void {
    this.#end('CANCELLED');
  }

  requeue(): void {
    this.#end('REQUEUED');
  }

  /** Whether the running job has called `scontrol requeue` for itself. */
  get asksForRequeue(): boolean {
    const isRunning = this.hasStarted && this.#endedAs === undefined;
    return isRunning && this.#files !== undefined && asksForRequeue(this.#files.directory.path);
  }

  checkTimeLimit(): void {
    const [{ minutes }, { warning }] = [this.task.definition, this.#launch];
    if (minutes === undefined || this.#startedAt === undefined || this.#isOverdue) return;
    const leftMs = this.#startedAt + 60_000 * minutes - performance.now();
    this.#isOverdue = leftMs <= 0;
    if (this.#isOverdue) return void this.#deputy?.whileHostIsSilent().then(() => this.#end('TIMEOUT'));
    if (warning === undefined || this.#hasWarned || leftMs > 1000 * warning.seconds) return;
    this.#hasWarned = true;
    // A terminating signal would end a job on a silent host, instead of warning it.
    if (warning.isForSteps !== true)
      void this.#deputy?.untilHostAnswers().then(() => {
        this.#sentWarning = warning.signal;
        this.#deputy?.signal(warning.signal, false);
      });
    else if (this.#files !== undefined) signalSteps(this.#files.directory.path, warning.signal);
  }

  #end(state: keyof typeof END_CAUSES): void {
    if (this.#endedAs !== undefined || this.#hasExited) return;
    this.#endedAs = state;
    if (this.#startedAt === undefined) return this.#deputy?.signal('SIGKILL');
    this.#files?.note(`*** JOB ${idText(this.task)} CANCELLED${END_CAUSES[state]} ***`);
    this.#deputy?.terminate(true, KILL_WAIT_MS);
  }

  /** The job counts as started at once, but its program runs only when that would outlast a power cut. */
  async #confirm(files: TaskFiles, record: () => ReturnType<RecordStart>): Promise<boolean> {
    const hasFiles = files.areCurrent() && filesTrouble(this.task, this.#launch) === undefined;
    const start = this.#endedAs === undefined && hasFiles ? record() : undefined;
    if (start === undefined) return false;
    this.#startedAt = performance.now();
    if (!this.#launch.appends) files.truncateOutput();
    const problem = await start.flushed.then(() => undefined, messageOf);
    if (this.#hasExited) return false;
    if (problem !== undefined) files.note(`the job has not run, because its start cannot be recorded: ${problem}`);
    return problem === undefined && this.#endedAs === undefined;
  }

  async #run(place: Place, recordStart: RecordStart, turn?: Promise<unknown>): Promise<Result> {
    await turn;
    // No file is opened without the list of a confined user.
    while (place.jobs !== undefined && !(await updateList()) && this.#endedAs === undefined) await sleep(LIST_RETRY_MS);
    if (this.#endedAs !== undefined) return { state: 'PENDING' };
    const [task, { args, umask }] = [this.task, this.#launch];
    const { directory, runOptions } = task.definition;
    const fault = directoryFault(task);
    if (fault !== undefined) return launchFailure(fault);
    const trouble = filesTrouble(task, this.#launch);
    if (trouble !== undefined) return { ...launchFailure(trouble), trouble };
    // Nothing else runs between this call and the start of the deputy, which inherits the mask.
    process.umask(umask);
    using files = (this.#files = new TaskFiles(task, this.#launch));
    const env = this.#environment(files);
    // A warning about the start follows the job's output, so that the log begins as it does with Slurm.
    const startWarnings = this.#launch.notice === undefined ? [] : [this.#launch.notice];
    let isRunning = false;
    const options = {
      place,
      task: { array: task.number, key: `${task.id}`, label: labelOf(task, args) },
      onWarning: (text: string) => (isRunning ? files.note(`warning: ${text}`) : startWarnings.push(text)),
      onStarted: () => (isRunning = true),
      cwd: directory,
      signalsGroup: true,
      confirm: (): Promise<boolean> => this.#confirm(files, () => recordStart(deputy.pid)),
      onEntered: this.#entered.resolve,
    };
    const deputy = (this.#deputy = Deputy.spawn(
      [...runOptions, '--', files.script, ...args],
      env,
      files.stdio,
      options,
    ));
    const entryTimer = setTimeout(this.#entered.resolve, MAX_ENTRY_MS);
    const exit = await deputy.exit.finally(() => clearTimeout(entryTimer));
    this.#hasExited = true;
    for (const warning of startWarnings) files.note(`warning: ${warning}`);
    const view = await finalView(place, deputy.pid, () => false);
    // As in Slurm, the processes that the script leaves behind end with it.
    if (typeof view === 'object' && view.state !== 'ended')
      await place.jobs?.signal(deputy.pid, os.constants.signals.SIGKILL).catch(() => {});
    const result = await this.#withReportsOfJob(this.#resultOf(exit, view), files);
    if (exit.trouble !== undefined && result.trouble === undefined) files.note(exit.trouble);
    return { ...result, ...(asksForRequeue(files.directory.path) && { asksForRequeue: true }) };
  }

  #environment({ directory }: TaskFiles): NodeJS.ProcessEnv {
    const [{ env }, { definition }] = [this.#launch, this.task];
    return {
      ...env,
      ...taskVariables(this.task),
      ...startVariables(env, definition.minutes),
      ...directory.variables(env),
      PWD: definition.directory,
      PLUMPOS_PARENT: `${process.pid}`,
    };
  }

  #resultOf(exit: Exit, view: FinalView): Result {
    const { status, signal, totals, isHomeGone, fullFile } = exit;
    if (this.#startedAt === undefined && (isHomeGone || signal !== 0)) return { state: 'PENDING' };
    if (this.#startedAt === undefined || wasRefused(exit, view)) {
      const trouble =
        exit.trouble === undefined ? filesTrouble(this.task, this.#launch) : `ReqNodeNotAvail, ${exit.trouble}`;
      return { ...launchFailure(exit.trouble), status, trouble };
    }
    const job: Partial<JobView> = typeof view === 'object' ? view : {};
    const usage = { cpuMs: totals?.cpuMs ?? job.cpuMs ?? null, peakBytes: totals?.peakBytes ?? job.peakBytes ?? null };
    const facts = { status, signal, host: job.host ?? null, ...usage };
    if (this.#endedAs === 'TIMEOUT') return { ...facts, state: 'TIMEOUT', reason: 'TimeLimit' };
    if (this.#endedAs !== undefined) return { ...facts, state: 'CANCELLED', reason: null };
    if (isHomeGone) return { ...facts, ...HOME_DOWN };
    if (job.cause === 'memory') return { ...facts, state: 'OUT_OF_MEMORY', reason: 'OutOfMemory' };
    if (!hasFailed(exit)) return { ...facts, state: 'COMPLETED' };
    // The warning has met a host that was cut off just before. Nobody has asked the job to end.
    const isEndedByWarning = exit.isFirstSignal && signal === this.#sentWarning;
    if (wasLost(exit, view) || isEndedByWarning)
      return { ...facts, state: 'NODE_FAIL', reason: 'NodeDown', isLost: true };
    return {
      ...facts,
      state: 'FAILED',
      reason: signal === 0 ? 'NonZeroExitCode' : 'RaisedSignal',
      ...(fullFile !== undefined && {
        isLost: true,
        fullDirectory: path.resolve(this.task.definition.directory, path.dirname(fullFile)),
      }),
    };
  }

  /** A script usually goes on after a refused command, and ends with 0 although a part of its work is missing. */
  async #withReportsOfJob(result: Result, files: TaskFiles): Promise<Result> {
    const steps = readSteps(files.directory.path);
    if (result.state !== 'COMPLETED') return { ...result, steps };
    const log = { file: filePath(this.#launch.error, this.task), start: files.logStart };
    const { script, env } = this.#launch;
    const needs = { asksAboutJobs: queriesJobs(script), lacksModule: NO_MODULE_VARIABLE in env };
    const refusal = readRefusal(files.directory.path) ?? (await missedCommand(log, files.script, needs));
    if (refusal === undefined) return { ...result, steps };
    files.note(`the job counts as FAILED, because a command was refused: ${withoutControls(refusal)}`);
    return { ...result, steps, state: 'FAILED', status: 1, reason: 'CommandRefused' };
  }
}

function labelOf({ number, arrayIndex, definition }: Task, args: readonly string[]): JobLabel {
  const command = [definition.name, ...args].join(' ');
  return { kind: 'slurm', number, ...(arrayIndex !== null && { job: arrayIndex }), command };
}

function launchFailure(cause: string | undefined): Result {
  const reason = cause === undefined ? 'JobLaunchFailure' : `JobLaunchFailure: ${cause}`;
  return { state: 'FAILED', status: PLUMPOS_FAILED, reason, wasRefused: true };
}
