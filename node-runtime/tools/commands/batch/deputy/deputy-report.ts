// Decodes what a deputy tells its batch beside its exit status. jobs/home/native/plumpos/deputy/batch-report.c writes the lines.
import type { JobTotals } from '../../../../common/model/job/job.ts';

export interface DeputyReport {
  /** The program has started, or could not be executed. */
  readonly started: boolean;
  /** Home has shut down, or has no agent. */
  readonly isHomeGone: boolean;
  /** The errno with which the job's output could not be written, or 0. */
  readonly writeErrno: number;
  /** The signal that killed the program, or 0. The deputy's own exit cannot show every signal. */
  readonly signal: number;
  /** Home has given the job up, so the status is not the program's. */
  readonly isLost: boolean;
  /** Home has ended the job for a signal that could not reach it. */
  readonly isInterrupted: boolean;
  /** That signal was sent to the deputy, and was the first with its number. */
  readonly isFirstSignal: boolean;
  /** The file that home could not write for lack of space, or '' if its name is unknown. */
  readonly fullFile: string | undefined;
  /** Why home has refused the job, if that can pass. The deputy has not printed it. */
  readonly trouble: string | undefined;
  /** Undefined if home has ended the job, and inside a job. */
  readonly totals?: JobTotals | undefined;
  /** Set if the job has outlasted the command, so that home can no longer be asked about it. */
  readonly outlasted?: { readonly host: string; readonly startedAt: number };
}

export function decodeReport(text: string): DeputyReport {
  const valueOf = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  const textOf = (name: string) => new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1];
  const [, elapsedMs, cpuMs = 0, peakBytes = 0] = /^usage (\d+) (\d+) (\d+)$/m.exec(text)?.map(Number) ?? [];
  return {
    ...(elapsedMs !== undefined && { totals: { elapsedMs, cpuMs, peakBytes } }),
    started: valueOf('started') > 0,
    isHomeGone: valueOf('home-gone') > 0,
    writeErrno: valueOf('unwritten'),
    signal: valueOf('signal'),
    isLost: valueOf('lost') > 0,
    isInterrupted: valueOf('interrupted') > 0,
    isFirstSignal: valueOf('first-signal') > 0,
    fullFile: textOf('no-space'),
    trouble: textOf('trouble'),
  };
}
