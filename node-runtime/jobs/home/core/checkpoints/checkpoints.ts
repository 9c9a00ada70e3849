// The checkpoints of a home: takes them on time or on request, lists and removes them, and admits a resume.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { pollUntil } from '../../../../common/base/poll-until.ts';
import { KeyedSerialQueue } from '../../../../common/base/serial-queue.ts';
import { type Job, STOPPED_STATUS } from '../../../job/core/job.ts';
import { endOf, hasEnded, isSettled, originOf } from '../../../job/core/job-state.ts';
import type { CheckpointReport, CheckpointView } from '../../../../common/model/job/checkpoint.ts';
import { isLock, type Obstacle } from '../../../../common/model/obstacles/obstacle.ts';
import { Refusal, summaryOf } from '../../../../common/model/obstacles/refusal.ts';
import { FairSemaphore } from '../start/fair-semaphore.ts';
import type { JobHook, Recovery, StartAnswer } from '../hooks.ts';
import { criuObstacles } from '../start/placement.ts';
import {
  type Checkpoint,
  type CheckpointEntry,
  checkpointIdOf,
  checkpointOf,
  checkpointsOf,
  type CheckpointStore,
  firstNeededLog,
  resumeBlocker,
  resumeHint,
  storedBytes,
} from './checkpoint-store.ts';
import { recoveryOf } from './recovery.ts';
import { relaunch, type RelaunchDeps } from './relaunch.ts';
import { withVerdicts } from './resumable.ts';
import { takeCheckpoint, type TakeDeps, type Taken } from './take-checkpoint.ts';
import { type TrialReport, trialRestore } from './trial-restore.ts';
import { checkUndo } from './undo.ts';
import type { JobUser } from '../../../../common/model/job/job-spec.ts';
import type { Uses } from '../home-parts.ts';

/** All checkpoints share home's network and disk, so more at one time would only pause each job for longer. */
const MAX_TRANSFERS = 2;
/** An attempt that did not even begin is repeated after this time, unless the interval is shorter. */
const RETRY_MS = 60_000;
/** Generations end at 999999, and a job must keep enough of them for its migrations. */
const MAX_GENERATION = 990_000;
/** How long `--stop` waits for the deputy to report how much output it has written. */
const REPORT_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 100;

type Deps = TakeDeps & RelaunchDeps & Uses<'notices'>;

/** What checkpoints need from the part that migrates jobs. */
export interface Moves {
  /** Runs `work` after any migration of the job that is in progress, and lets none begin until it has finished. */
  withoutMoves<T>(job: Job, work: (isUrgent: () => boolean) => Promise<T>): Promise<T>;
  /** The job's resources that prevent a migration. */
  held(job: Job): Promise<readonly Obstacle[]>;
}

export class Checkpoints implements JobHook {
  readonly #home: Deps;
  readonly #moves: Moves;
  readonly #saves = transferLimit();
  readonly #restores = { transfers: transferLimit(), copies: new KeyedSerialQueue() };
  readonly #trials = transferLimit();
  /** A job's next checkpoint waits for the trial of its last one. */
  readonly #turns = new KeyedSerialQueue();
  /** When each job's next checkpoint is due, on the monotonic clock. It is infinite while one is taken. */
  readonly #dueAt = new WeakMap<Job, number>();
  /** Why each job's last checkpoint failed. */
  readonly #problems = new WeakMap<Job, string>();
  /** The ids under which a checkpoint is being taken. */
  readonly #saving = new Set<string>();

  constructor(home: Deps, moves: Moves) {
    this.#home = home;
    this.#moves = moves;
    this.#trimLogs();
  }

  /** Begins the checkpoints that are due. */
  round(): void {
    const { table, clock, liveness } = this.#home;
    for (const job of table.live()) {
      const intervalMs = job.options.checkpointMs;
      if (intervalMs === undefined || !isSettled(job) || job.successor !== undefined) continue;
      if (!this.#dueAt.has(job)) this.#dueAt.set(job, clock.now() + this.#firstDelayMs(job, intervalMs));
      const isDue = clock.now() >= (this.#dueAt.get(job) ?? 0);
      if (isDue && liveness.answers(job.host)) void this.#takeOnTime(job, intervalMs);
    }
  }

  /**
   * Takes and tests a checkpoint, after any migration, checkpoint or trial in progress.
   * @throws PlumpError with the reason
   */
  async take(job: Job, { stops }: { readonly stops: boolean }): Promise<CheckpointReport> {
    const blocker = stops ? resumeBlocker(job.spec) : undefined;
    if (blocker !== undefined) throw new PlumpError('PLUMP_REFUSED', `the job could not be resumed: ${blocker}`);
    return await this.#turns.run(job.id, async () => {
      this.#saving.add(checkpointIdOf(job));
      const { checkpoint, report } = await this.#save(job, stops).finally(() => {
        this.#saving.delete(checkpointIdOf(job));
        this.#trimLogs();
      });
      const trial = stops ? undefined : await this.#testWhileRunning(job, checkpoint);
      this.#problems.delete(job);
      if (stops) await this.#untilReported(job);
      return { ...report, ...trial };
    });
  }

  async #save(job: Job, stops: boolean): Promise<Taken> {
    await this.#saves.enter(this.#home.stop, () => {});
    let hasTurn = true;
    const onSent = () => {
      if (hasTurn) this.#saves.leave();
      hasTurn = false;
    };
    return await this.#moves
      .withoutMoves(job, async (isUrgent) => {
        await this.#checkSavable(job);
        return await takeCheckpoint(this.#home, this.#store, job, { stops, isUrgent, onSent });
      })
      .finally(onSent);
  }

  /** A checkpoint that fails stays until the next one begins, because a resume may still have more luck with it. */
  async #testWhileRunning(job: Job, checkpoint: Checkpoint): Promise<TrialReport> {
    await this.#trials.enter(this.#home.stop, () => {});
    const outcome = await trialRestore(this.#home, job, checkpoint).finally(() => this.#trials.leave());
    if (!('failure' in outcome)) {
      if (outcome.tested) await this.#store.amend(checkpoint, { isTested: true });
      return outcome;
    }
    await this.#store.amend(checkpoint, { trialFailure: outcome.failure });
    throw new PlumpError('PLUMP_REFUSED', outcome.failure);
  }

  /** Whether a resume would try this checkpoint first. */
  isNewest({ id, token }: Checkpoint): boolean {
    return this.#store.get(id)?.checkpoint?.token === token;
  }

  /** How many bytes of the job's stdout its file will have after an undo, if that is known. */
  async writtenAfterUndo(checkpoint: Checkpoint, user: JobUser): Promise<number | undefined> {
    return (await checkUndo(this.#home, checkpoint, { user, keepsOutput: false }))?.written ?? checkpoint.undo?.written;
  }

  /** The caller's checkpoints, and the jobs that have failed to get one. Root sees those of all users. */
  list(uid: number): CheckpointView[] {
    const live = this.#home.table.live();
    const stored = this.#store.list();
    const unsaved = live.filter((job) => this.#problems.has(job) && !this.#store.get(checkpointIdOf(job)));
    const empty = unsaved.map((job) => ({ id: checkpointIdOf(job), uid: job.spec.user.uid, bytes: 0, files: 0 }));
    return [...stored, ...empty].filter((entry) => uid === 0 || entry.uid === uid).map((entry) => this.#viewOf(entry));
  }

  /** Like {@link list}, and says which of them can no longer be resumed. */
  checkedList(uid: number): Promise<CheckpointView[]> {
    return withVerdicts(this.#home, this.list(uid));
  }

  /** @throws PlumpError PLUMP_REFUSED if there is none, PLUMP_DENIED if it belongs to another user */
  find(uid: number, id: string, { allowsRoot = false } = {}): CheckpointEntry {
    const entry = this.#store.get(id);
    if (entry === undefined)
      throw new PlumpError('PLUMP_REFUSED', `there is no checkpoint ${id}`, { hint: 'plumpos checkpoint --list' });
    if (entry.uid !== uid && !(allowsRoot && uid === 0))
      throw new PlumpError('PLUMP_DENIED', `checkpoint ${id} is not yours`);
    return entry;
  }

  async remove(uid: number, id: string): Promise<void> {
    this.find(uid, id, { allowsRoot: true });
    const job = this.#liveJob(id);
    if (job !== undefined)
      throw new PlumpError('PLUMP_REFUSED', `checkpoint ${id} belongs to job ${job.deputy.pid}, which still runs`);
    await this.#store.remove(id);
    this.#trimLogs();
  }

  /**
   * Refuses checkpoints for a job that cannot migrate, and a resume while the job's predecessor may still run.
   * @throws PlumpError PLUMP_REFUSED, or PLUMP_BUSY while a host that answers removes the job's predecessor
   */
  admit(job: Job, others: readonly Job[]): void {
    const { checkpointMs, resumes } = job.options;
    const { liveness, staleCopies } = this.#home;
    if (checkpointMs !== undefined && job.spec.stays) throw cannotSave(job.pinned);
    for (const other of resumes === undefined ? [] : others.filter((each) => checkpointIdOf(each) === resumes)) {
      if (!hasEnded(other)) throw cannotResume(job, `it still runs as job ${other.deputy.pid}`);
      const copy = other.staleCopies.find((each) => staleCopies.mayStillWrite(other, each));
      if (copy === undefined) continue;
      const isGoing = staleCopies.isGoing(copy);
      throw cannotResume(job, `it may still run on ${liveness.name(copy.member)}`, isGoing ? 'PLUMP_BUSY' : undefined);
    }
  }

  launch(job: Job): Promise<StartAnswer> | undefined {
    const origin = originOf(job);
    return origin === 'checkpoint' || origin === 'retry' ? relaunch(this.#home, job, this.#restores) : undefined;
  }

  recoveryOf(job: Job): Recovery | string | undefined {
    return recoveryOf(this.#home.checkpoints, job);
  }

  endNote(job: Job): string | undefined {
    return resumeHint(this.#home.checkpoints, job);
  }

  /**
   * Removes the checkpoint of a program that has succeeded. After any other status it stays, because the program may
   * have been ended by a shutdown.
   */
  exited(job: Job, status: number): string | undefined {
    const { checkpoints, event, stop } = this.#home;
    if (status !== 0) {
      const hint = resumeHint(checkpoints, job);
      return hint && `the job did not succeed, so ${hint}`;
    }
    if (job.lastSave === undefined && job.options.resumes === undefined) return undefined;
    checkpoints
      ?.remove(checkpointIdOf(job))
      .then(() => this.#trimLogs())
      .catch((error: unknown) => {
        if (!stop.aborted) event('job.trouble', messageOf(error));
      });
    return undefined;
  }

  /**
   * Answers a deputy with the generation of the job's oldest checkpoint and the highest generation so far, from which
   * it can tell which input it may drop. `delivered` is its report after `--stop`.
   */
  async progress(id: string, deputyToken: string, delivered: readonly number[]): Promise<readonly [number, number]> {
    const job = this.#home.table.known(id);
    if (job?.deputy.token !== deputyToken) throw new PlumpError('PLUMP_DENIED', `there is no job ${id} of yours`);
    const [newest, oldest = newest] = checkpointsOf(this.#store, job);
    if (newest?.job === id && delivered.length > 0 && endOf(job)?.status === STOPPED_STATUS)
      await this.#store.amend(newest, { delivered });
    return [oldest?.job === id ? oldest.generation : 0, job.lastGeneration];
  }

  #trimLogs(): void {
    const { undo, checkpoints, event } = this.#home;
    undo
      ?.trim((id) => (this.#saving.has(id) ? 0 : firstNeededLog(checkpoints?.get(id))))
      .catch((error: unknown) => event('job.trouble', `cannot remove an undo log: ${messageOf(error)}`));
  }

  get #store(): CheckpointStore {
    const { checkpoints } = this.#home;
    if (checkpoints === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member stores no checkpoints');
    return checkpoints;
  }

  /** A restarted agent continues the job's rhythm. */
  #firstDelayMs(job: Job, intervalMs: number): number {
    const last = Math.max(job.startedAt, checkpointOf(this.#home.checkpoints, job)?.takenAt ?? 0);
    return intervalMs - Math.max(0, this.#home.clock.wall() - last);
  }

  async #takeOnTime(job: Job, intervalMs: number): Promise<void> {
    const { clock, event, stop } = this.#home;
    const before = job.lastSave;
    this.#dueAt.set(job, Number.POSITIVE_INFINITY);
    try {
      await this.take(job, { stops: false });
      this.#dueAt.set(job, clock.now() + intervalMs);
    } catch (error) {
      this.#dueAt.set(job, clock.now() + (job.lastSave === before ? Math.min(intervalMs, RETRY_MS) : intervalMs));
      const [problem, { pid }] = [messageOf(error), job.deputy];
      if (hasEnded(job) || stop.aborted || this.#problems.get(job) === problem) return;
      this.#problems.set(job, problem);
      event('job.unsaved', `job ${pid} got no new checkpoint: ${problem}`, { pid, id: job.id });
      // A silent host must not use up the one warning.
      if (!(error instanceof PlumpError && error.code === 'PLUMP_UNREACHABLE'))
        this.#home.notices.warn(job, 'unsaved', `the job got no new checkpoint: ${problem}`);
    }
  }

  async #checkSavable(job: Job): Promise<void> {
    if (job.spec.stays) throw cannotSave(job.pinned);
    if (job.successor !== undefined) throw cannotSave([], 'its program has exited');
    if (job.lastGeneration >= MAX_GENERATION)
      throw cannotSave([], `it has had ${MAX_GENERATION} checkpoints and moves`);
    const places = await this.#home.places(({ overlay }) => overlay === job.host);
    const host = places.find(({ overlay }) => overlay === job.host);
    if (host?.immobile !== undefined) throw cannotSave(criuObstacles(host));
    const reasons = [...job.pinned.filter((pin) => !isLock(pin)), ...(await this.#moves.held(job))];
    if (reasons.length > 0) throw cannotSave(reasons);
  }

  /** A resume that follows at once must know where the output continues. */
  async #untilReported(job: Job): Promise<void> {
    const { clock, stop } = this.#home;
    const isOver = () => checkpointOf(this.#store, job)?.delivered !== undefined || job.isDeputyGone;
    await pollUntil(isOver, { clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: REPORT_TIMEOUT_MS, signal: stop });
  }

  #liveJob(id: string): Job | undefined {
    return this.#home.table.live().find((job) => checkpointIdOf(job) === id);
  }

  #viewOf(entry: CheckpointEntry): CheckpointView {
    const { id, uid, checkpoint, problem: damage } = entry;
    const job = this.#liveJob(id);
    const problem = damage ?? (job && this.#problems.get(job)) ?? checkpoint?.trialFailure;
    return {
      id,
      uid,
      bytes: storedBytes(entry),
      ...(checkpoint && { taken: new Date(checkpoint.takenAt).toISOString() }),
      ...(job && { pid: job.deputy.pid }),
      argv: (checkpoint ?? job)?.spec.argv ?? [],
      ...(problem !== undefined && { problem }),
    };
  }
}

function transferLimit(): FairSemaphore {
  return new FairSemaphore(
    () => MAX_TRANSFERS,
    () => Number.POSITIVE_INFINITY,
  );
}

function cannotSave(obstacles: readonly Obstacle[], reason = summaryOf(obstacles)): PlumpError {
  return new Refusal(obstacles, { message: `a job that cannot migrate cannot have checkpoints: ${reason}` });
}

function cannotResume({ options }: Job, reason: string, code: PlumpError['code'] = 'PLUMP_REFUSED'): PlumpError {
  return new PlumpError(code, `cannot resume checkpoint ${options.resumes}: ${reason}`);
}
