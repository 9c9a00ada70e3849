// A job of the demo: the simulator's job, plus what a user sees and changes.
import { SimJob } from '../../../policy/balance/simulator/sim-job.ts';
import type { JobState } from '../../../common/model/job/job.ts';
import type { JobLabel } from '../../../common/model/job/job-label.ts';

/** The head is the home of every job. */
export const HOME = 0;

export interface DemoJobSpec {
  readonly argv: readonly string[];
  readonly label?: JobLabel;
  readonly memoryMB: number;
  /** The run time on an idle reference CPU. */
  readonly seconds: number;
  /** `queue` waits for a free CPU, `now` does not, and a number is the member to start on. */
  readonly start: 'queue' | 'now' | number;
  readonly locked?: boolean;
  /** The members that it may be on. By default it may be on all. */
  readonly allowed?: ReadonlySet<number> | undefined;
  /** `allowed` also binds the user's own migrations, as with `--only` and `--not` but not with `--on`. */
  readonly isMask?: boolean;
}

export class DemoJob extends SimJob {
  readonly spec: DemoJobSpec;
  state: Exclude<JobState, 'stopped'> = 'queued';
  isStopped = false;
  locked: boolean;
  nice = 0;
  cpuMs = 0;
  queuedMs = 0;
  /** The names of the members on which it has run. */
  readonly hosts: string[] = [];
  /** The features of the CPU on which it started. */
  cpuFlags: readonly string[] = [];
  /** Its entry in the queue, while it waits. */
  queueEntry: Disposable | undefined;
  status: number | undefined;
  /** What happened to it, one line each. It is shown as its output. */
  readonly lines: string[] = [];

  /** The job's PID is its `id`. */
  constructor(pid: number, spec: DemoJobSpec) {
    super(pid, HOME, { weight: 100, memoryMB: spec.memoryMB, wholeS: spec.seconds });
    this.spec = spec;
    this.locked = spec.locked === true;
  }
}
