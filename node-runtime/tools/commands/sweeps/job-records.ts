// Writes the table `sweepJobs`. The changes wait for the sweep's next transaction, so that they cost no flush of their own.
import { rmSync } from 'node:fs';
import path from 'node:path';
import { forgetAppends } from '../batch/appended-files.ts';
import type { SQLInputValue } from 'node:sqlite';
import { bytesOf, textOf } from '../../../common/base/byte-text.ts';
import { MAX_LABEL_COMMAND } from '../../../common/model/job/job-label.ts';
import type { Store } from '../../client/store/store.ts';
import { jobFiles, type StoredOutput } from '../../client/store/sweep-job-output.ts';
import type { JobRecords } from '../batch/detachment.ts';
import { hasFailed, type HostedExit } from '../batch/job-log.ts';
import type { Attempt } from '../batch/attempt.ts';
import type { JobOutput } from '../batch/output.ts';
import type { Job } from '../batch/pending-jobs.ts';
import { exitText, noteOn } from '../batch/progress.ts';
import { LEFT_OUT } from './chosen-jobs.ts';

const VALUES = 'INTO sweepJobs VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, NULL, ?)';

export class SweepJobRecords implements JobRecords {
  /** The jobs that have started and are not logged. They would run again after a restart. */
  readonly unlogged = new Set<number>();
  readonly #store: Store;
  readonly #number: number;
  readonly #results: string | undefined;
  #changes: (readonly [sql: string, ...values: SQLInputValue[]])[] = [];
  /** The jobs whose own files are no longer needed once the changes are written. */
  readonly #printed: number[] = [];
  /** The jobs that no restart runs again once the changes are written. */
  readonly #logged: number[] = [];

  /** @param results the value of --results */
  constructor(store: Store, number: number, results: string | undefined) {
    [this.#store, this.#number, this.#results] = [store, number, results];
  }

  filesOf(seq: number): readonly string[] {
    return jobFiles(this.#store, this.#number, seq);
  }

  skipped(job: Job, exit: HostedExit): void {
    if (exit === LEFT_OUT) return;
    this.#changes.push([`INSERT OR IGNORE ${VALUES}`, ...this.#row(job, exit, [null, null], ''), 1]);
  }

  finished(job: Job, attempt: Attempt): void {
    const times = [attempt.startedAt, attempt.endedAt];
    this.#changes.push([`REPLACE ${VALUES}`, ...this.#row(job, attempt, times, noteOn(attempt)), 0]);
  }

  printed({ seq }: Job, { pieces, hasAllPieces }: JobOutput, names: readonly string[] | undefined): void {
    const results = names && [bytesOf(path.resolve(this.#results ?? '')), ...names].join('/');
    const output: StoredOutput = { pieces, ...(!hasAllPieces && { isCut: true }), ...(results && { results }) };
    this.#changes.push([
      'UPDATE sweepJobs SET output = ? WHERE number = ? AND seq = ?',
      JSON.stringify(output),
      this.#number,
      seq,
    ]);
    this.#printed.push(seq);
  }

  /** Its files stay if they have something to show. */
  interrupted({ seq, command }: Job, { captures }: JobOutput): void {
    if (captures.every(({ size }) => size === 0)) return void this.#printed.push(seq);
    const sql =
      "INSERT OR IGNORE INTO sweepJobs (number, seq, state, command, isLogged) VALUES (?, ?, 'interrupted', ?, 0)";
    this.#changes.push([sql, this.#number, seq, shortened(command)]);
  }

  /** Call it in the transaction that commits these jobs. */
  markLogged(seqs: readonly number[]): void {
    for (const seq of seqs) {
      this.#store.run('UPDATE sweepJobs SET isLogged = 1 WHERE number = ? AND seq = ?', this.#number, seq);
      this.unlogged.delete(seq);
      this.#logged.push(seq);
    }
  }

  /** Forgets the jobs after the last commit, which will run again. */
  restore(): void {
    this.#changes.push(['DELETE FROM sweepJobs WHERE number = ? AND isLogged = 0', this.#number]);
    this.transaction(() => {});
  }

  /** Runs `work` in one transaction with the changes so far. */
  transaction<T>(work: () => T): T {
    try {
      const result = this.#store.transaction(() => {
        for (const [sql, ...values] of this.#changes) this.#store.run(sql, ...values);
        return work();
      });
      this.#changes = [];
      for (const seq of this.#logged.splice(0)) forgetAppends(this.#number, seq);
      return result;
    } finally {
      // These files may be what fills the disk, so they also go after a failure.
      for (const file of this.#printed.splice(0).flatMap((seq) => this.filesOf(seq))) rmSync(file, { force: true });
    }
  }

  #row({ seq, command }: Job, exit: HostedExit, times: readonly (number | null)[], note: string): SQLInputValue[] {
    const [state, text] = hasFailed(exit) ? ['failed', `${exitText(exit)}${note}`] : ['done', null];
    const host = exit.host === '-' ? null : exit.host;
    return [this.#number, seq, state, shortened(command), host, ...times, exit.status, exit.signal, text];
  }
}

function shortened(command: string): string {
  return textOf(command).slice(0, MAX_LABEL_COMMAND);
}
