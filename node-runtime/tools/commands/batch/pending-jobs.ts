// Numbers the jobs of a batch, and leaves out those that the job log has.
import { garbageCollector } from './collect-garbage.ts';
import type { Commands } from './shell/command-template.ts';
import { type HostedExit, oneLine, TAG_COMMENT } from './job-log.ts';
import { numbered, type Numbering, type Unnumbered } from './log/job-numbers.ts';
import type { JobData, JobSource } from './input/job-source.ts';
import type { JobInput } from './shell/placeholders.ts';

const ROWS_PER_COLLECTION = 2000;

export interface Job extends JobData, JobInput {
  /** The command as a byte string, for display. */
  readonly command: string;
  /** The command for the job log. */
  readonly logged: string;
  readonly inputBytes: number;
  /** Its place in the lists, which is its number unless they have grown. */
  readonly position: number;
}

type Entry = JobData & Unnumbered & Pick<JobInput, 'args'>;

export interface Plan {
  readonly source: JobSource;
  readonly template: Commands;
  /** With -n 0, each row gives a job but no argument. */
  readonly dropsArguments: boolean;
  /** Undefined if the jobs have the numbers of their places. */
  readonly numbering: Omit<Numbering<Entry>, 'skips'> | undefined;
  /** Whether the job log gets each job's tag after its command. */
  readonly logsTags: boolean;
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
  const { template, numbering } = plan;
  const jobOf = (entry: Entry, seq: number): Job => {
    const input = { args: entry.args, seq };
    const command = template.text(input);
    return { ...entry, seq, command, logged: command + commentOf(plan, input), inputBytes: entry.block?.size ?? 0 };
  };
  const skips = (job: Job) => {
    const exit = plan.earlier(job);
    if (exit === undefined) return false;
    job.block?.[Symbol.dispose]();
    onSkip?.(job, exit);
    return true;
  };
  const entries = entriesOf(plan);
  const pending = numbering && numbered(entries, { ...numbering, skips: (entry, seq) => skips(jobOf(entry, seq)) });
  for await (const next of pending ?? entries) {
    const job = 'position' in next ? jobOf(next, next.position) : jobOf(...next);
    if (skips(job)) continue;
    template.check(job);
    yield job;
  }
}

function commentOf({ logsTags, tagOf }: Plan, input: JobInput): string {
  return logsTags ? `${TAG_COMMENT} ${tagOf(input).slice(0, -1)}` : '';
}

async function* entriesOf(plan: Plan): AsyncGenerator<Entry> {
  const { source, template, dropsArguments } = plan;
  const collectGarbage = garbageCollector(ROWS_PER_COLLECTION);
  let position = 0;
  for await (const data of source) {
    const args = dropsArguments ? [] : data.rows.flat();
    collectGarbage();
    const commandFor = (seq: number) => oneLine(template.text({ args, seq }) + commentOf(plan, { args, seq }));
    yield { ...data, args, position: ++position, commandFor };
  }
}
