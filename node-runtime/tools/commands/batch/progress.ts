// Counts the finished jobs of a batch, draws its progress bar, applies --halt, and lists its failures.
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { durationText } from '../../../common/base/duration.ts';
import { EXIT } from '../../../common/base/errors.ts';
import type { HaltRule } from './halt.ts';
import { hasFailed, type HostedExit, PLUMPOS_FAILED } from './job-log.ts';
import type { Attempt } from './attempt.ts';
import type { Job } from './pending-jobs.ts';
import { UsageSummary } from './usage-summary.ts';

const BAR_WIDTH = 20;
/** Further failures are only counted, so that memory stays bounded. */
const MAX_LISTED = 100;
const MAX_COMMAND = 200;
/** Before the first success, a job that fails sooner tells nothing about the time that the others need. */
const MIN_TRUSTED_MS = 10_000;

export class Progress {
  readonly usage = new UsageSummary();
  readonly #halt: HaltRule | undefined;
  /** The jobs of this run that count for --halt, and the one that reached its limit. */
  #counted = 0;
  #haltedAt: number | undefined;
  #done = 0;
  #failed = 0;
  /** The skipped jobs that PlumpOS has failed, and not their programs. */
  #skippedLost = 0;
  /** The estimate is based on the jobs that have finished since this time, without those that failed early. */
  #rate = { sinceMs: performance.now(), jobs: 0 };
  readonly #successes = { count: 0, totalMs: 0 };
  readonly #failures: { readonly seq: number; readonly line: string }[] = [];

  constructor(halt: HaltRule | undefined) {
    this.#halt = halt;
  }

  /** Counts a job whose result is in the job log. */
  skipped(job: Job, exit: HostedExit): void {
    if (exit.status === PLUMPOS_FAILED) this.#skippedLost++;
    this.#add(job, exit, ' in an earlier run');
  }

  /** Counts a job that ran. Returns how the batch must halt, if this job reaches the limit of --halt. */
  finished(job: Job, attempt: Attempt, total: number | undefined): HaltRule['when'] | undefined {
    const halt = this.#halt;
    this.#measure(attempt);
    if (attempt.totals !== undefined) this.usage.add(attempt.totals);
    this.#add(job, attempt, noteOn(attempt));
    if (halt === undefined || halt.counts === (hasFailed(attempt) ? 'success' : 'fail')) return undefined;
    if (++this.#counted < halt.limit(total) || this.#haltedAt !== undefined) return undefined;
    this.#haltedAt = job.seq;
    return halt.when;
  }

  get counts(): { readonly done: number; readonly failed: number } {
    return { done: this.#done, failed: this.#failed };
  }

  /** Assumes that the remaining jobs finish at the average rate so far. Returns undefined before the first has. */
  remainingMs(total: number): number | undefined {
    const { sinceMs, jobs } = this.#rate;
    return jobs === 0 ? undefined : ((total - this.#done) * (performance.now() - sinceMs)) / jobs;
  }

  /** Forgets the rate so far, as after a pause. */
  restartEstimate(): void {
    this.#rate = { sinceMs: performance.now(), jobs: 0 };
  }

  bar(total: number | undefined): string {
    const failed = this.#failed > 0 ? `, ${this.#failed} failed` : '';
    if (total === undefined || total === 0) return `${this.#done} done${failed}`;
    const filled = '#'.repeat(Math.floor((BAR_WIDTH * this.#done) / total)).padEnd(BAR_WIDTH, '.');
    const remainingMs = this.remainingMs(total);
    const eta = remainingMs === undefined ? '?' : durationText(remainingMs / 1000);
    return `[${filled}] ${this.#done}/${total}${failed}, ETA ${eta}`;
  }

  /** Returns the lines that report a halt and list the failures. */
  summary(): string[] {
    const halted = this.#haltedAt === undefined ? [] : [`plumpos batch: halted after job ${this.#haltedAt}`];
    if (this.#failed === 0) return halted;
    const more = this.#failed - this.#failures.length;
    return [
      ...halted,
      `plumpos batch: ${this.#failed} of ${this.#done} jobs failed:`,
      ...this.#failures.toSorted((a, b) => a.seq - b.seq).map(({ line }) => line),
      ...(more > 0 ? [`  and ${more} more; --joblog records all that have run`] : []),
      ...(this.#skippedLost > 0 ? [lostAdvice(this.#skippedLost)] : []),
    ];
  }

  get exitStatus(): number {
    if (this.#failed === 0 || (this.#haltedAt !== undefined && this.#halt?.counts === 'success')) return EXIT.done;
    return this.#failed === this.#done ? EXIT.failed : EXIT.partly;
  }

  /** A failed job counts if it ran at least half as long as the successful ones. */
  #measure(attempt: Attempt): void {
    const [successes, ms] = [this.#successes, attempt.totals?.elapsedMs ?? attempt.endedAt - attempt.startedAt];
    const minMs = successes.count === 0 ? MIN_TRUSTED_MS : successes.totalMs / successes.count / 2;
    if (hasFailed(attempt)) return void (this.#rate.jobs += Number(attempt.started && ms >= minMs));
    this.#rate.jobs++;
    successes.count++;
    successes.totalMs += ms;
  }

  #add({ seq, command }: Job, exit: HostedExit, note: string): void {
    this.#done++;
    if (!hasFailed(exit) || ++this.#failed > MAX_LISTED) return;
    const shown = withoutControls(textOf(command)).slice(0, MAX_COMMAND);
    const where = exit.host === '-' ? '' : ` on ${withoutControls(exit.host)}`;
    this.#failures.push({ seq, line: `  job ${seq}, ${exitText(exit)}${note}${where}: ${shown}` });
  }
}

export function exitText({ status, signal }: HostedExit): string {
  return signal === 0 ? `status ${status}` : `signal ${signal}`;
}

/** Returns what follows {@link exitText} if the status does not tell the cause. */
export function noteOn({ endedBy, started, isOutOfMemory, loss }: Attempt): string {
  if (endedBy === 'user') return ', killed on request';
  if (isOutOfMemory === true) return ', out of memory';
  if (loss !== undefined) return loss === 'host' ? ', lost' : ', lost for lack of disk space';
  return endedBy === 'timeout' ? ' after the timeout' : started ? '' : ' before its start';
}

function lostAdvice(count: number): string {
  const jobs = count === 1 ? '1 skipped job has' : `${count} skipped jobs have`;
  return `plumpos batch: ${jobs} status ${PLUMPOS_FAILED} (lost or never started); --resume-failed runs all failed jobs again`;
}
