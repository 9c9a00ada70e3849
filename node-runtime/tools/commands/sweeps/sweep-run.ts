// Runs the batch of a sweep from its last commit, and keeps its row in the store up to date.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { sleep, systemClock } from '../../../common/base/clock.ts';
import { ERROR_CODES, messageOf, PlumpError } from '../../../common/base/errors.ts';
import { processIo } from '../../../common/cli/process-io.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { fullDiskAmong, lacksSpace } from '../../client/store/full-disk.ts';
import type { Store } from '../../client/store/store.ts';
import {
  ADVICE_FILE,
  pauseText,
  programsIn,
  sweepDirectory,
  type SweepRow,
  sweepRow,
} from '../../client/store/sweep-rows.ts';
import type { Detachment, JobWaits, Persist } from '../batch/detachment.ts';
import { executeBatch } from '../batch/execute-batch.ts';
import { JobLog } from '../batch/job-log.ts';
import { HomeGoneError } from '../batch/job-runner.ts';
import { tryLockLog } from '../batch/log/log-lock.ts';
import { type BatchRequest, openBatch, type Settings, settingsOf } from '../batch/open-batch.ts';
import { clusterPlace, type Place } from '../batch/place.ts';
import { SweepProgress, withChosenJobs } from './chosen-jobs.ts';
import { directoryTrouble, isReplaced, type WorkingDirectory } from './known-directory.ts';
import { OpenMembers } from './member-needs.ts';
import { ProgramVersions } from './program-versions.ts';
import { requestOf, type SweepLaunch } from './submit-sweep.ts';
import { awaitsMembers } from './surroundings.ts';
import { checkLog, commitsOf, outputSize, outputStream, restoreLog, restoreOutput } from './sweep-commits.ts';
import type { SweepEnd } from './sweep-end.ts';
import { AWAITS_TURN, mayRun } from './sweep-turns.ts';
import { SweepWaits } from './sweep-waits.ts';
import { SpaceShortage } from '../../client/store/space-shortage.ts';
import { SweepJobRecords } from './job-records.ts';
import { SweepSteering } from './sweep-steering.ts';

const POLL_INTERVAL_MS = 500;
const TURN_POLL_MS = 2000;
const SILENT_HOSTS = "the hosts of some jobs do not answer; 'plumpos ps' shows those jobs as lost";
const CANCELLED: SweepEnd = { state: 'cancelled', status: ERROR_CODES.PLUMP_STOPPED };

/** What the sweep has last written to its row. */
interface Report {
  readonly values: string;
  /** It counts among the sweeps that run. */
  readonly holdsTurn: boolean;
}

export class SweepRun {
  readonly #store: Store;
  readonly #row: SweepRow;
  readonly #launch: SweepLaunch;
  readonly #directory: WorkingDirectory;
  readonly #versions: ProgramVersions;
  readonly #records: SweepJobRecords;
  readonly #steering: SweepSteering;
  readonly #members = new OpenMembers();
  readonly #stop = new AbortController();
  readonly #clock = systemClock();
  readonly #waits = new SweepWaits(this.#clock, this.#stop.signal);
  readonly #persist: Persist = (write) => this.#waits.persist(write);
  readonly #stderr = outputStream(2, this.#persist);
  /** A member that can run its jobs has been seen, so it may return. */
  #hadMember: boolean;
  #isCancelled = false;
  #hasStalledJobs = false;
  /** The jobs that have a deputy. */
  readonly #submitted = new Set<number>();
  /** The counts of --halt are only in memory. */
  #countsForHalt = false;
  /** The process ends for a pause. */
  #rests = false;
  /** Set once the jobs run. */
  #progress: SweepProgress | undefined;
  #reported: Report = { values: '', holdsTurn: false };

  constructor(store: Store, row: SweepRow, launch: SweepLaunch, directory: WorkingDirectory) {
    this.#store = store;
    this.#row = row;
    this.#launch = launch;
    this.#directory = directory;
    this.#versions = new ProgramVersions(programsIn(row));
    this.#records = new SweepJobRecords(store, row.number, launch.request.options.results);
    this.#steering = new SweepSteering(store, row);
    this.#hadMember = launch.known?.hadMember ?? true;
  }

  /** Returns the end, or why the sweep must continue later. */
  async run(): Promise<SweepEnd | 'interrupted' | 'paused'> {
    const own = processIo();
    own.signal.addEventListener('abort', () => this.#stop.abort());
    // The batch prints its summary whenever it is stopped, but a paused sweep has not ended.
    const err = (line: string) => {
      if (!this.#rests) this.#stderr.write(`${line}\n`);
    };
    const io = { ...own, err, signal: this.#stop.signal };
    const timer = setInterval(() => this.#pollOrRest(), POLL_INTERVAL_MS);
    try {
      this.#poll();
      return await this.#executeWhenDiskAllows(io);
    } catch (error) {
      if (this.#isCancelled) return CANCELLED;
      if (this.#rests) return 'paused';
      if (io.signal.aborted || error instanceof HomeGoneError) return 'interrupted';
      io.err(`plumpos: ${messageOf(error)}`);
      return { state: 'failed', status: error instanceof PlumpError ? error.exitCode : 1, text: messageOf(error) };
    } finally {
      await new Promise((written) => this.#stderr.write('', written));
      clearInterval(timer);
      this.#poll();
    }
  }

  /** A write that cannot be repeated in its place, such as a block of --pipe, sends the sweep back to its last commit. */
  async #executeWhenDiskAllows(io: Io): Promise<SweepEnd> {
    using wait = this.#waits.begin();
    for (; ; wait.hide())
      try {
        return await this.#execute(io);
      } catch (error) {
        if (!lacksSpace(error)) throw error;
        await wait.pause(messageOf(error));
        await wait.during(() => this.#store.trouble);
      }
  }

  async #execute(io: Io): Promise<SweepEnd> {
    const row = sweepRow(this.#store, this.#row.number);
    const request = requestOf(this.#launch);
    restoreOutput(row);
    await this.#persist(() => this.#records.restore());
    const place = (this.#steering.place = await this.#untilReady(request));
    using _lock = await this.#lockLog();
    restoreLog(row);
    using batch = await openBatch(request, place, io);
    const { logBytes, firstLogBytes } = this.#launch;
    await using log = await JobLog.open(row.joblog, 'keep', logBytes, firstLogBytes);
    const progress = (this.#progress = new SweepProgress(batch.settings.halt));
    this.#poll();
    const chosen = withChosenJobs(batch, this.#launch.chosenJobs);
    return progress.endWith(
      await executeBatch(chosen, { log, progress, detached: this.#detachment(batch.settings) }, io),
    );
  }

  /** The submission, or a batch that is about to be refused, can hold the lock for a moment. */
  async #lockLog(): Promise<Disposable> {
    checkLog(sweepRow(this.#store, this.#row.number));
    for (; ; await sleep(this.#clock, POLL_INTERVAL_MS, this.#stop.signal)) {
      const lock = tryLockLog(this.#row.joblog);
      if (lock !== undefined) return lock;
    }
  }

  /** After a boot, the user's disk may not be mounted yet, and the members that she has named may be off. */
  async #untilReady(request: BatchRequest): Promise<Place> {
    using limited = this.#waits.begin();
    for (; ; limited.hide()) {
      this.#stop.signal.throwIfAborted();
      // Each round begins this wait anew.
      using endless = this.#waits.begin();
      const trouble = this.#directory.enter() ?? directoryTrouble({ path: path.dirname(this.#row.joblog) });
      const found = trouble ?? (await clusterPlace(settingsOf(request)).catch(messageOf));
      if (typeof found !== 'string') return found;
      const directory = { path: this.#row.directory, identity: this.#launch.known?.identity };
      await (isReplaced(directory) ? limited : endless).pause(found);
    }
  }

  #detachment(settings: Settings): Detachment {
    const { known } = this.#launch;
    const { number, isLive } = this.#row;
    const hasPieces = known !== undefined && isLive === 0 && settings.results === undefined;
    const order = settings['keep-order'] ? 'position' : 'start';
    const resultsTrouble = () => this.#directory.enter() ?? (known?.results && directoryTrouble(known.results));
    const [versions, records, steering] = [this.#versions, this.#records, this.#steering];
    return {
      number,
      adviceFile: path.join(sweepDirectory(this.#store, number), ADVICE_FILE),
      records,
      gate: steering.gate,
      limit: () => steering.limit(),
      onSteered: (listener) => (steering.onChange = () => (this.#progress?.restartEstimate(), listener())),
      sizeOf: outputSize,
      stdout: outputStream(1, this.#persist),
      stderr: this.#stderr,
      beginCommit: commitsOf(this.#store, number, { versions, records }, hasPieces ? order : undefined),
      persist: this.#persist,
      persistResult: (write) => this.#waits.persist(write, resultsTrouble),
      onStalled: (count) => (this.#hasStalledJobs = count > 0),
      waitsOf: (seq, stop) => this.#waitsOf(seq, stop, settings),
    };
  }

  #waitsOf(seq: number, stop: AbortSignal, { runOptions, halt }: Settings): JobWaits {
    const wait = this.#waits.begin(stop);
    const shortage = new SpaceShortage(this.#clock);
    return {
      untilReady: async (directories) => {
        for (; ; await sleep(this.#clock, TURN_POLL_MS, stop)) {
          await wait.during(() => this.#directory.enter() ?? fullDiskAmong(directories) ?? shortage.reason());
          wait.hide();
          if (this.#takeTurn()) return void this.#submitted.add(seq);
        }
      },
      afterRefusal: async (trouble) => {
        if (trouble !== undefined && this.#hadMember) {
          do await wait.pause(`no member can take its jobs now: ${trouble}`);
          while (!(await this.#members.canTake(runOptions)));
          return true;
        }
        const reason =
          this.#directory.enter() ?? (awaitsMembers(this.#row.submitted) ? 'this PC has just booted' : undefined);
        if (reason !== undefined) await wait.pause(reason);
        return reason !== undefined;
      },
      lackedSpace: (directory) => shortage.failedIn(directory),
      started: () => {
        this.#hadMember = true;
        this.#waits.running.add(seq);
        this.#records.unlogged.add(seq);
        this.#countsForHalt = halt !== undefined;
        this.#versions.check(seq);
      },
      ended: () => {
        this.#waits.running.delete(seq);
        this.#submitted.delete(seq);
      },
      [Symbol.dispose]: wait.hide,
    };
  }

  /** While some of its jobs still wait, the sweep holds no turn, and the others start only if one is free. */
  #takeTurn(): boolean {
    if (!this.#reported.holdsTurn) this.#poll();
    return this.#reported.holdsTurn || mayRun(this.#store, this.#row.number);
  }

  /** A paused sweep gives up its process once its row is up to date, unless the next one would do anything differently. */
  #pollOrRest(): void {
    const before = this.#reported;
    this.#poll();
    const isSettled = this.#reported === before && !before.holdsTurn && this.#progress?.counts.done !== this.#row.total;
    const hasState = this.#submitted.size > 0 || this.#records.unlogged.size > 0 || this.#countsForHalt;
    if (!this.#steering.isPaused || !isSettled || hasState || this.#stop.signal.aborted) return;
    this.#rests = true;
    this.#stop.abort();
  }

  #poll(): void {
    // The store disappears when the head leaves its cluster.
    if (!existsSync(this.#store.directory)) return this.#stop.abort();
    try {
      this.#isCancelled = sweepRow(this.#store, this.#row.number).isCancelled === 1;
      if (this.#isCancelled) this.#stop.abort();
      this.#steering.gate.update();
      this.#waits.isPaused = this.#steering.isPaused;
      this.#reported = this.#records.transaction(() => this.#report());
    } catch {
      // The next commit fails for the same reason.
    }
  }

  #report(): Report {
    const progress = this.#progress;
    const hasRoom = this.#reported.holdsTurn || mayRun(this.#store, this.#row.number);
    const pause = this.#steering.isPaused ? pauseText(this.#row.number) : undefined;
    const reason = pause ?? this.#waits.reason ?? (hasRoom ? undefined : AWAITS_TURN);
    if (progress === undefined && reason === undefined) return this.#reported;
    const { done, failed } = progress?.counts ?? this.#row;
    const state = reason === undefined ? 'running' : 'waiting';
    const values = [
      state,
      reason ?? (this.#hasStalledJobs ? SILENT_HOSTS : null),
      done,
      failed,
      JSON.stringify(this.#versions.programs),
    ];
    if (values.join() === this.#reported.values) return this.#reported;
    const remainingMs = progress?.remainingMs(this.#row.total);
    const end = remainingMs === undefined || reason !== undefined ? null : Math.round(Date.now() + remainingMs);
    const sql =
      'UPDATE sweeps SET state = ?, text = ?, done = ?, failed = ?, programs = ?, expectedEnd = ? WHERE number = ?';
    this.#store.run(sql, ...values, end, this.#row.number);
    return { values: values.join(), holdsTurn: reason === undefined && !this.#hasStalledJobs };
  }
}
