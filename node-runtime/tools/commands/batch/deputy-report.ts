// Decodes what a deputy tells its batch beside its exit status. jobs/home/native/plumpos/deputy/batch-report.c writes the lines.
import type { JobTotals } from '../../../common/model/job/job.ts';

export interface DeputyReport {
  /** The program has started, or could not be executed. */
  readonly started: boolean;
  /** Home has shut down, or has no agent. */
  readonly isHomeGone: boolean;
  /** The errno with which the job's output could not be written, or 0. */
  readonly writeErrno: number;
  /** The signal that killed the program, or 0. The deputy's own exit cannot show every signal. */
  readonly signal: number;
  readonly warnings: readonly string[];
  /** Undefined if home has ended the job, and inside a job. */
  readonly totals?: JobTotals | undefined;
}

export function decodeReport(text: string): DeputyReport {
  const valueOf = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  const [, elapsedMs, cpuMs = 0, peakBytes = 0] = /^usage (\d+) (\d+) (\d+)$/m.exec(text)?.map(Number) ?? [];
  return {
    ...(elapsedMs !== undefined && { totals: { elapsedMs, cpuMs, peakBytes } }),
    started: valueOf('started') > 0,
    isHomeGone: valueOf('home-gone') > 0,
    writeErrno: valueOf('unwritten'),
    signal: valueOf('signal'),
    warnings: text.match(/(?<=^warning ).+/gm) ?? [],
  };
}
