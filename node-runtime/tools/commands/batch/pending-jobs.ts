// Numbers the jobs of a batch, and leaves out those that the job log has.
import { garbageCollector } from './collect-garbage.ts';
import type { CommandTemplate } from './shell/command-template.ts';
import type { HostedExit } from './job-log.ts';
import type { JobData, JobSource } from './input/job-source.ts';
import type { JobInput } from './shell/placeholders.ts';

const ROWS_PER_COLLECTION = 2000;

export interface Job extends JobData, JobInput {
  /** The command as a byte string, for display and for the job log. */
  readonly command: string;
  readonly inputBytes: number;
}

export interface Plan {
  readonly source: JobSource;
  readonly template: CommandTemplate;
  /** With -n 0, each row gives a job but no argument. */
  readonly dropsArguments: boolean;
  /** Returns the byte string that starts each line of the job's output. */
  tagOf(job: JobInput): string;
  /** Returns the result of an earlier run if the job is to be skipped. */
  earlier(job: Job): HostedExit | undefined;
}

/**
 * Yields the jobs that are to run. The receiver disposes of their blocks.
 * @throws PlumpError PLUMP_INPUT if a list, an argument or the job log is invalid
 */
export async function* pendingJobs(plan: Plan, onSkip?: (job: Job, exit: HostedExit) => void): AsyncGenerator<Job> {
  const { source, template, dropsArguments } = plan;
  const collectGarbage = garbageCollector(ROWS_PER_COLLECTION);
  let seq = 0;
  for await (const data of source) {
    const input = { args: dropsArguments ? [] : data.rows.flat(), seq: ++seq };
    const job = { ...data, ...input, command: template.text(input), inputBytes: data.block?.size ?? 0 };
    const exit = plan.earlier(job);
    collectGarbage();
    if (exit === undefined) {
      template.check(job);
      yield job;
    } else {
      job.block?.[Symbol.dispose]();
      onSkip?.(job, exit);
    }
  }
}
