// Counts the finished jobs of a batch, draws its progress bar, and lists its failures.
import { textOf } from '../../base/byte-text.ts';
import { withoutControls } from '../../base/controls.ts';
import { durationText } from '../../base/duration.ts';
import { EXIT } from '../../base/errors.ts';
import { hasFailed, type JobExit } from './job-log.ts';

const BAR_WIDTH = 20;
/** Further failures are only counted, so that memory stays bounded. The job log has them all. */
const MAX_LISTED = 100;
const MAX_COMMAND = 200;

export class Progress {
  #done = 0;
  #failed = 0;
  /** The finished jobs that ran in this run, on which the estimate is based. */
  #ran = 0;
  readonly #failures: { readonly seq: number; readonly line: string }[] = [];

  /** @param earlier the job was skipped because the job log has its result */
  finished(seq: number, command: string, exit: JobExit, earlier: boolean): void {
    this.#done++;
    if (!earlier) this.#ran++;
    if (!hasFailed(exit) || ++this.#failed > MAX_LISTED) return;
    const how = exit.signal === 0 ? `status ${exit.status}` : `signal ${exit.signal}`;
    const shown = withoutControls(textOf(command)).slice(0, MAX_COMMAND);
    this.#failures.push({ seq, line: `  job ${seq}, ${how}${earlier ? ' in an earlier run' : ''}: ${shown}` });
  }

  /** Returns the bar. The ETA assumes that the remaining jobs finish at the average rate so far. */
  bar(total: number | undefined, elapsedMs: number): string {
    const failed = this.#failed > 0 ? `, ${this.#failed} failed` : '';
    if (total === undefined || total === 0) return `${this.#done} done${failed}`;
    const filled = '#'.repeat(Math.floor((BAR_WIDTH * this.#done) / total)).padEnd(BAR_WIDTH, '.');
    const eta = this.#ran === 0 ? '?' : durationText(((total - this.#done) * elapsedMs) / this.#ran / 1000);
    return `[${filled}] ${this.#done}/${total}${failed}, ETA ${eta}`;
  }

  /** Returns the lines that list the failures, if there are any. */
  summary(): string[] {
    if (this.#failed === 0) return [];
    const more = this.#failed - this.#failures.length;
    return [
      `plumpos batch: ${this.#failed} of ${this.#done} jobs failed:`,
      ...this.#failures.toSorted((a, b) => a.seq - b.seq).map(({ line }) => line),
      ...(more > 0 ? [`  and ${more} more; --joblog records them all`] : []),
    ];
  }

  get exitStatus(): number {
    if (this.#failed === 0) return EXIT.done;
    return this.#failed === this.#done ? EXIT.failed : EXIT.partly;
  }
}
