// Turns successive lists of jobs into the periods that each job spent on each host.
import { textOf } from '../../../common/base/byte-text.ts';
import type { EndedJob, HistoryJob } from '../../../common/model/history.ts';
import type { JobView } from '../../../common/model/job/job.ts';
import { labelText } from '../../../common/model/job/job-label.ts';

export type JobPeriod = { -readonly [K in Exclude<keyof HistoryJob, 'row'>]: HistoryJob[K] };

/** The number of bytes of a command line that the history keeps. */
const MAX_COMMAND_BYTES = 200;

/** Returns the command line and the label as the history keeps them. */
export function commandAndLabel({
  argv,
  label,
}: Pick<EndedJob, 'argv' | 'label'>): Pick<JobPeriod, 'command' | 'label'> {
  return {
    command: textOf(argv.slice(0, MAX_COMMAND_BYTES).join(' ').slice(0, MAX_COMMAND_BYTES)),
    label: label === undefined ? '' : labelText(label).slice(0, MAX_COMMAND_BYTES),
  };
}

export class JobPeriods {
  /** The current period of each job, by job id. */
  #open = new Map<string, JobPeriod>();
  readonly #closed: JobPeriod[] = [];

  /** Records where the jobs are now. A job that is missing has ended. */
  see(jobs: readonly JobView[], time: number): void {
    const open = new Map<string, JobPeriod>();
    for (const job of jobs) {
      if (job.host === '') continue;
      const current = this.#open.get(job.id);
      const period = current?.host === job.host ? current : this.#begin(job, time);
      period.until = Math.max(period.since, time);
      period.cpuMs = Math.round(job.cpuMs);
      period.memoryBytes = job.memoryBytes;
      open.set(job.id, period);
    }
    for (const period of this.#open.values())
      if (open.get(period.job) !== period) this.#closed.push({ ...period, until: Math.max(period.since, time - 1) });
    this.#open = open;
  }

  /** Returns the user of a job that was in the last list. */
  uidOf(job: string): number | undefined {
    return this.#open.get(job)?.uid;
  }

  /** Returns the periods that ended since the last call, and all current ones. */
  take(): JobPeriod[] {
    return [...this.#closed.splice(0), ...this.#open.values()];
  }

  #begin(view: JobView, time: number): JobPeriod {
    const { id: job, pid, uid, host, moves } = view;
    return { since: time, until: time, job, pid, uid, host, moves, cpuMs: 0, memoryBytes: 0, ...commandAndLabel(view) };
  }
}
