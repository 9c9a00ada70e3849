// Records a head's view of the cluster, and answers queries about the past.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { ClusterEvent } from '../../common/model/event.ts';
import {
  type EndedJob,
  type HistoryEnd,
  type HistoryMove,
  type HistoryView,
  MAX_MARK_LENGTH,
  type MemberSample,
} from '../../common/model/history.ts';
import type { JobView, MoveReport } from '../../common/model/job/job.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { commandAndLabel, JobPeriods } from './core/job-periods.ts';
import { INTERVALS, intervalStart, sampleFor, type StoredSample, type UserSample } from './core/samples.ts';
import { HistoryFile, type Sql } from './history-file.ts';
import { insertMark, readRecords, readSamples, writeBatch, writeEnded } from './history-tables.ts';

export interface HistoryDeps {
  readonly file: string;
  readonly clock: Clock;
  members(): readonly NodeView[];
  /** Returns the jobs of all users that have left the queue and not ended. */
  jobs(): readonly JobView[];
  /** Returns the user of each job in the queue. */
  queuedUsers(): readonly number[];
  publish(type: string, text: string): void;
}

const SAMPLE_SECONDS = INTERVALS[0];
/** Samples are collected in RAM and written once a minute, which is also the most that a power cut loses. */
const SAMPLES_PER_WRITE = 12;
/** Ended jobs are written sooner, because a killed agent loses them. That write does not wait for the disk. */
const ENDED_DELAY_MS = 1000;
const MAX_TEXT_LENGTH = 300;

/** A failure to write never affects the agent: the batch is dropped, and one event reports the cause. */
export class History implements Disposable {
  readonly #deps: HistoryDeps;
  readonly #file: HistoryFile;
  readonly #periods = new JobPeriods();
  readonly #samples: StoredSample[] = [];
  readonly #moves: Omit<HistoryMove, 'row'>[] = [];
  readonly #ended: Omit<HistoryEnd, 'row'>[] = [];
  #endedTimer: Disposable | undefined;
  #sampleCount = 0;
  #lastSampleTime = 0;
  #lastFailure: string | undefined;
  #timer: Disposable | undefined;

  constructor(deps: HistoryDeps) {
    this.#deps = deps;
    this.#file = new HistoryFile(deps.file, (text) => deps.publish('history.damaged', text));
    this.#schedule();
  }

  /** Records an event if it is a migration of one of this home's jobs. */
  observe({ type, fields }: ClusterEvent): void {
    if (type !== 'job.moved') return;
    const { id, pid, from, to, bytes, frozenMs, totalMs, why } = fields as unknown as MoveReport & { why?: string };
    const time = Math.round(this.#deps.clock.wall());
    const known = this.#periods.uidOf(id);
    this.#periods.see(this.#deps.jobs(), time);
    // If the job has already ended and was never seen, its user is unknown, and only root sees the migration.
    const uid = known ?? this.#periods.uidOf(id) ?? 0;
    const figures = { bytes, frozenMs: Math.round(frozenMs), totalMs: Math.round(totalMs) };
    this.#moves.push({ time, job: id, pid, uid, source: from, target: to, why: why ?? 'request', ...figures });
  }

  /** Records an ended job, or updates its record. */
  recordEnd({ argv, label, text, ...job }: EndedJob): void {
    this.#ended.push({ ...job, text: text.slice(0, MAX_TEXT_LENGTH), ...commandAndLabel({ argv, label }) });
    this.#endedTimer ??= this.#deps.clock.after(ENDED_DELAY_MS, () => this.#writeEnded());
  }

  /** Returns the history as this user may see it. */
  viewFor(uid: number): HistoryView {
    const transaction = <T>(work: (sql: Sql) => T) => (this.#write(), this.#file.transaction(work));
    return {
      samples: async (period) => transaction((sql) => readSamples(sql, period)).map((sample) => sampleFor(uid, sample)),
      records: async (table, query) => transaction((sql) => readRecords(sql, table, uid, query)),
      mark: async (text) => {
        if (text.trim() === '' || text.length > MAX_MARK_LENGTH)
          throw new PlumpError('PLUMP_USAGE', `a mark needs a text of 1 to ${MAX_MARK_LENGTH} characters`);
        transaction((sql) => insertMark(sql, Math.round(this.#deps.clock.wall()), uid, text));
        await this.#file.sync();
      },
    };
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#write();
    this.#file[Symbol.dispose]();
  }

  /** Samples are taken at multiples of the interval, so that timer drift neither skips nor repeats one. */
  #schedule(): void {
    const { clock } = this.#deps;
    const intervalMs = SAMPLE_SECONDS * 1000;
    this.#timer = clock.after(intervalMs - (clock.wall() % intervalMs), () => {
      this.#schedule();
      this.#sample();
    });
  }

  #sample(): void {
    const { clock, members, jobs, queuedUsers } = this.#deps;
    const time = intervalStart(Math.round(clock.wall()), SAMPLE_SECONDS);
    if (time === this.#lastSampleTime) return;
    this.#lastSampleTime = time;
    const running = jobs();
    this.#periods.see(running, time);
    const users = userSamples(running, queuedUsers());
    this.#samples.push({ time, seconds: SAMPLE_SECONDS, members: memberSamples(members()), users });
    if (++this.#sampleCount % SAMPLES_PER_WRITE === 0 && this.#write())
      this.#file.sync().catch((error: unknown) => this.#report(error));
  }

  /** Writes what has been collected. Returns whether something was written. */
  #write(): boolean {
    this.#writeEnded();
    if (this.#samples.length === 0 && this.#moves.length === 0) return false;
    const batch = { samples: this.#samples.splice(0), moves: this.#moves.splice(0), jobs: this.#periods.take() };
    return this.#tryTransaction((sql) => writeBatch(sql, batch, this.#lastSampleTime));
  }

  #writeEnded(): void {
    this.#endedTimer?.[Symbol.dispose]();
    this.#endedTimer = undefined;
    const jobs = this.#ended.splice(0);
    if (jobs.length > 0) this.#tryTransaction((sql) => writeEnded(sql, jobs));
  }

  #tryTransaction(work: (sql: Sql) => void): boolean {
    try {
      this.#file.transaction(work);
      this.#lastFailure = undefined;
      return true;
    } catch (error) {
      this.#report(error);
      return false;
    }
  }

  #report(error: unknown): void {
    const text = `the history is not being recorded: ${messageOf(error)}`;
    if (text !== this.#lastFailure) this.#deps.publish('history.failed', text);
    this.#lastFailure = text;
  }
}

function memberSamples(members: readonly NodeView[]): MemberSample[] {
  const samples: MemberSample[] = [];
  for (const { name, load, utilisation = 0, freeMB = 0, memoryMB } of members) {
    const usedMB = Math.max(0, memoryMB - freeMB);
    if (load !== undefined) samples.push([name, load, load, utilisation, usedMB, usedMB, memoryMB]);
  }
  return samples;
}

function userSamples(running: readonly JobView[], queuedUsers: readonly number[]): UserSample[] {
  const users = new Map<number, [uid: number, running: number, queued: number]>();
  const count = (uid: number, column: 1 | 2) => {
    let user = users.get(uid);
    if (user === undefined) users.set(uid, (user = [uid, 0, 0]));
    user[column]++;
  };
  for (const { uid } of running) count(uid, 1);
  for (const uid of queuedUsers) count(uid, 2);
  return [...users.values()];
}
